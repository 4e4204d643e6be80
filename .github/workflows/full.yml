---
name: Full tier
"on":
  schedule:
    - cron: "17 3 * * *"
  workflow_call:
permissions:
  contents: read
concurrency:
  group: full-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: false
jobs:
  parts:
    name: List the parts
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      names: ${{ steps.list.outputs.names }}
      seed: ${{ steps.list.outputs.seed }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - id: list
        shell: bash
        run: |
          make venv
          names="$(make --silent --old-file=venv test-full PARTS=--list | jq -Rnc '[inputs]')"
          printf 'names=%s\nseed=%s\n' "$names" "$(shuf -i 1-999999999 -n 1)" >> "$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.part }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      NATSOPS_SEED: ${{ needs.parts.outputs.seed }}
      PART: ${{ matrix.part }}
      # Each job has a machine of its own, so that of the coverage has to measure the tests again.
      TARGET: ${{ matrix.part == 'coverage' && 'coverage' || 'test-full' }}
      # These parts boot test hosts.
      AS_ROOT: ${{ contains(fromJSON('["coverage", "molecule", "integration-hosts"]'), matrix.part) }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # A test installs a backup host with an earlier release.
          fetch-depth: 0
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - run: .ci/prepare-runner
      - if: env.AS_ROOT == 'false'
        run: make "$TARGET" PARTS="$PART"
      - if: env.AS_ROOT == 'true'
        run: sudo -EH env "PATH=$PATH" make "$TARGET" PARTS="$PART"

  upstream:
    name: The main branch of nats-server
    if: github.event_name == 'schedule'
    # That branch may be broken. The job shows it, and the run stays green.
    continue-on-error: true
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - run: .ci/prepare-runner
      - run: make test-main

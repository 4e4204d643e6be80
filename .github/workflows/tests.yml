---
name: Tests
"on":
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 3 * * *"
permissions:
  contents: read
concurrency:
  group: tests-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  suite:
    name: .ci/run
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: |
            3.11
            3.13
            3.15
      # Tests of full disks mount a file system, and Ubuntu lets no ordinary user have the namespace for that.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run

  parts:
    name: List the parts of the full tier
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          names="$(PYTHONPATH=tests python3 -m tools.full --list | jq -Rnc '[inputs, "main"]')"
          echo "names=$names" >> "$GITHUB_OUTPUT"

  nightly:
    name: ${{ matrix.part }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    # The main branch of nats-server may be broken. The job shows it, and the run stays green.
    continue-on-error: ${{ matrix.part == 'main' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # A test installs a backup host with an earlier release.
          fetch-depth: 0
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: |
            3.11
            3.13
            3.15
      # Ubuntu lets no ordinary user set up a namespace.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - if: matrix.part == 'network'
        run: |
          sudo apt-get update
          sudo apt-get install --yes nftables
      - run: echo "$AS_ROOT PATH=$PATH make $TARGET" | xargs env
        env:
          # These parts boot test hosts.
          AS_ROOT: ${{ contains(fromJSON('["coverage", "molecule", "integration-hosts"]'), matrix.part) && 'sudo -EH env' || '' }}
          TARGET: ${{ matrix.part == 'main' && 'test-main' || format('test-full PARTS={0}', matrix.part) }}

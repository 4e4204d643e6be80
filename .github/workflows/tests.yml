---
name: Tests
"on":
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 3 * * 1"
permissions:
  contents: read
concurrency:
  group: tests-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  suite:
    name: make test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The tools run on the first of them. The newest ansible-core needs the second.
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: |
            3.11
            3.13
      # Tests of full disks mount a file system, and Ubuntu lets no ordinary user have the namespace for that.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run

  weekly:
    name: make ${{ matrix.target }}
    if: github.event_name == 'schedule'
    strategy:
      fail-fast: false
      matrix:
        target:
          - test-slow
          - test-lines
          - test-cores
          - test-network
          - test-kubernetes
          - molecule
          - fuzz
          - sanity
          - chaos
          - chaos CHAOS=operations
          - chaos CHAOS=answers
          - chaos CHAOS=soak
          - coverage
          - mutants
          - test-main
    # The main branch of nats-server may be broken. The job shows it, and the run stays green.
    continue-on-error: ${{ matrix.target == 'test-main' }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.target == 'test-slow' && 360 || 180 }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: |
            3.11
            3.13
      # Ubuntu lets no ordinary user set up a namespace.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - if: matrix.target == 'test-network'
        run: |
          sudo apt-get update
          sudo apt-get install --yes nftables
      - run: echo "$TARGET" | xargs make
        env:
          TARGET: ${{ matrix.target }}

# The long tests, and the searches for faults that no test knows yet. A search blocks nothing.
name: nightly
'on':
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  long:
    runs-on: ubuntu-24.04
    # check.yml explains the rights and the cgroup.
    container:
      image: python:3.15-bookworm
      options: --privileged --init --cgroupns=host --shm-size=2g
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # the tests of upgrades build the last release
          persist-credentials: false
      - uses: ./.github/actions/long-tests
      - name: Run the long tests
        timeout-minutes: 210  # so that the logs of a run that hangs are kept, too
        run: |
          echo $$ >/sys/fs/cgroup/cgroup.procs
          make long
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: long
          path: |
            build/long
            build/integration/*/cluster/*/log
            build/soak/*/*.log

  search:
    name: ${{ matrix.search }}
    strategy:
      fail-fast: false
      matrix:
        search: ['sim-search MINUTES=60', oracle-search, soak, fuzz, analyze]
    runs-on: ubuntu-24.04
    container:
      image: python:3.15-bookworm
      options: --privileged --init --cgroupns=host --shm-size=2g
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - run: git config --global --add safe.directory '*' && apt-get update && deploy/deps.sh long lint servers && mkdir -p build
      - run: make --keep-going ${{ matrix.search }} 2>&1 | tee build/search.log
      - if: always()
        run: git diff >build/search.patch  # the seeds that have failed
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: search-${{ strategy.job-index }}
          path: |
            build/search.*
            build/fuzz/corpus/*-crash-*
            build/soak/*/*.log

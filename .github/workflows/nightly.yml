# Each long target to its end, and the simulator's search for seeds that fail. The verdicts are not committed to tests/long.txt.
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
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      targets: ${{ steps.list.outputs.targets }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        run: |
          targets=$(tests/long.py list | jq -cnR '[inputs]')
          echo "targets=$targets" >>"$GITHUB_OUTPUT"

  long:
    name: ${{ matrix.target }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        target: ${{ fromJSON(needs.list.outputs.targets) }}
    runs-on: ubuntu-24.04
    # This is Debian 12, for whose gcc the counts of instructions are made, with git and a Rust that builds the clients.
    # check.yml explains the rights and the cgroup.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init --cgroupns=host --shm-size=2g
    timeout-minutes: 360
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: tests/system/security/kerberos-go/go.mod
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      # A skipped test makes its target red. Every job gets all tools, so that no second list says which target needs which.
      - name: Install the tools
        run: |
          git config --global --add safe.directory '*'
          apt-get update
          deploy/deps.sh nightly
      - name: Fetch the source of Confluent's registry, which some tests compare with
        run: |
          git clone --quiet --filter=blob:none --no-checkout https://github.com/confluentinc/schema-registry "$RUNNER_TEMP/registry"
          git -C "$RUNNER_TEMP/registry" checkout --quiet 794611bd
          echo "SCHEMA_REGISTRY=$RUNNER_TEMP/registry" >>"$GITHUB_ENV"
      - name: Run the target
        timeout-minutes: 330  # so that the logs of a target that hangs are kept, too
        run: |
          echo $$ >/sys/fs/cgroup/cgroup.procs
          make nightly TARGETS="$TARGET"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: ${{ matrix.target }}
          path: |
            tests/long.txt
            build/long/${{ matrix.target }}.log
            build/long/${{ matrix.target }}/build/*-output
            build/long/${{ matrix.target }}/build/long-sim
            build/long/${{ matrix.target }}/build/integration/*/cluster/*/log
            build/long/${{ matrix.target }}/build/soak/*/*.log

  sim-search:
    runs-on: ubuntu-24.04
    container: debian:13
    timeout-minutes: 120
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make python3
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD" && deploy/deps.sh build && mkdir -p build
      - run: make sim-search MINUTES=60 2>&1 | tee build/sim-search.log
      - if: always()
        run: git diff >build/sim-search.patch
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: sim-search
          path: build/sim-search*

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
      - uses: actions/checkout@v7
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
    # check.yml explains the rights and the cgroup.
    container:
      image: python:3.15-bookworm
      options: --privileged --init --cgroupns=host --shm-size=2g
    timeout-minutes: 360
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - name: Install Rust
        run: |
          curl -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain 1.100
          echo ~/.cargo/bin >>"$GITHUB_PATH"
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
      - uses: actions/upload-artifact@v7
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
    container: python:3.15-trixie
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - run: git config --global --add safe.directory "$PWD" && deploy/deps.sh build && mkdir -p build
      - run: make sim-search MINUTES=60 2>&1 | tee build/sim-search.log
      - if: always()
        run: git diff >build/sim-search.patch
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: sim-search
          path: build/sim-search*

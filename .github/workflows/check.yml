# `make lint` and `make check` for each pull request, and for each push to main.
name: check
'on':
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: check-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true
defaults:
  run:
    shell: bash
jobs:
  check:
    runs-on: ubuntu-24.04
    # Tests make namespaces, mounts and cgroups. With these rights a pull request controls the machine, so keep to GitHub's own
    # runners, which are discarded after each job.
    container:
      image: python:3.15-trixie
      options: --privileged --init --cgroupns=host --shm-size=2g
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - name: Build and test
        # Only the root cgroup can both hold processes and give its children the memory controller.
        run: |
          git config --global --add safe.directory '*'
          if [ -w /sys/fs/cgroup/cgroup.procs ]; then echo $$ >/sys/fs/cgroup/cgroup.procs; fi
          .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-output
          path: |
            build/*-output
            build/integration/*/cluster/*/log

  # Debian has no GCC 16, so this builds with clang.
  demo:
    strategy:
      matrix:
        image: ['debian:12', 'debian:13']
    runs-on: ubuntu-24.04
    container: ${{ matrix.image }}
    timeout-minutes: 30
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: make WERROR=1 demo

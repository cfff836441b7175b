# `make check` for each pull request, and for each push to main.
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
    # The first image gets the releases that Skiff targets. The second has only Debian's, with which `make check` must work, too.
    strategy:
      fail-fast: false
      matrix:
        image: ['python:3.15-trixie', 'debian:13']
    runs-on: ubuntu-24.04
    # Tests make namespaces, mounts and cgroups. With these rights a pull request controls the machine, so keep to GitHub's own
    # runners, which are discarded after each job.
    container:
      image: ${{ matrix.image }}
      options: --privileged --init --cgroupns=host --shm-size=2g
    timeout-minutes: 60
    steps:
      - name: Install git, without which the checkout has no history
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/toolchains
        if: startsWith(matrix.image, 'python')
      - name: Build and test
        # Only the root cgroup can both hold processes and give its children the memory controller.
        run: |
          git config --global --add safe.directory '*'
          if [ -w /sys/fs/cgroup/cgroup.procs ]; then echo $$ >/sys/fs/cgroup/cgroup.procs; fi
          .ci/run
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-output-${{ strategy.job-index }}
          path: |
            build/test-output
            build/integration/*/cluster/*/log

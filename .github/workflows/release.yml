# Builds the files of a release. It keeps them as an artifact, and publishes nothing.
name: release
'on':
  push:
    tags: ['v*']
  workflow_dispatch:
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    # check.yml explains the rights and the cgroup. The deb must run with Debian 12's libraries.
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
      - run: echo $$ >/sys/fs/cgroup/cgroup.procs && .ci/release
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
      - uses: actions/upload-artifact@v7
        with:
          name: skiff
          path: build/dist
          if-no-files-found: error

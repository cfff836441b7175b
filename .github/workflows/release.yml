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
    container: python:3.15-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # .ci/release looks for the commits of tests/long.txt
          persist-credentials: false
      - uses: ./.github/actions/toolchains
        with:
          gcc: ''  # the deb must run with Debian 12's libraries, so Debian's compiler builds it
      - run: git config --global --add safe.directory "$PWD"
      - run: apt-get update && deploy/deps.sh tests && deploy/deps.sh static
      - name: Use the Helm that deploy/deps.sh has installed
        run: echo ~/.cache/skiff/linters/conda/bin >>"$GITHUB_PATH"
      - run: .ci/release
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
      - uses: actions/upload-artifact@v7
        with:
          name: skiff
          path: build/dist
          if-no-files-found: error

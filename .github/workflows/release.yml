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
    container: debian:12
    timeout-minutes: 120
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make default-jdk-headless maven
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # .ci/release looks for the commits of tests/long.txt
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: deploy/deps.sh tests && deploy/deps.sh static
      - name: Use the Helm that deploy/deps.sh has installed
        run: echo ~/.cache/skiff/linters/conda/bin >>"$GITHUB_PATH"
      - run: .ci/release
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
      - uses: actions/upload-artifact@v4
        with:
          name: skiff
          path: build/dist
          if-no-files-found: error

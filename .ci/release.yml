# A workflow for GitHub Actions, which reads it from .github/workflows. It keeps the files as an artifact, and publishes nothing.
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
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git default-jdk-headless maven
      - uses: actions/checkout@v4
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: git config --global --add safe.directory "$PWD"
      - run: deploy/deps.sh tests && deploy/deps.sh static
      - run: .ci/release
        env:
          TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
      - uses: actions/upload-artifact@v4
        with:
          name: skiff
          path: build/dist
          if-no-files-found: error

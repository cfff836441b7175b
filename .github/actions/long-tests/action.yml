name: long-tests
description: Installs all that `make long` needs. With CI=true, a test that lacks a tool fails.
runs:
  using: composite
  steps:
    - uses: ./.github/actions/toolchains
    - name: Install Rust
      shell: bash
      run: |
        curl -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain 1.100
        echo ~/.cargo/bin >>"$GITHUB_PATH"
    - name: Install the tools and the servers
      shell: bash
      run: |
        git config --global --add safe.directory '*'
        apt-get update
        deploy/deps.sh long servers
        echo ~/.cache/skiff/linters/conda/bin >>"$GITHUB_PATH"
    - name: Fetch the source of Confluent's registry, which some tests compare with
      shell: bash
      run: |
        git clone --quiet --filter=blob:none --no-checkout https://github.com/confluentinc/schema-registry "$RUNNER_TEMP/registry"
        git -C "$RUNNER_TEMP/registry" checkout --quiet 794611bd
        echo "SCHEMA_REGISTRY=$RUNNER_TEMP/registry" >>"$GITHUB_ENV"

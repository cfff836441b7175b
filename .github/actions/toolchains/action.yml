name: toolchains
description: Installs the releases that Skiff targets, in a container of the image python:3.15. Debian's own compiler stays in /usr/bin.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v7
      with:
        go-version: '1.27'
        cache: false
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - name: Install Maven and CMake
      shell: bash
      env:
        MAVEN: 3.10.3
        SHA512:
          7d3df2acfb4fd2a6e0e2bd19509e336484cc7c205e6c26bdba4cf5656a6513ee64d97e8de0350eb484b8e905c9b4b0058b9a14086293fed788599b593a3c16ff
      run: |
        cd "$RUNNER_TEMP"
        curl -fsSo maven.tar.gz "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$MAVEN/apache-maven-$MAVEN-bin.tar.gz"
        sha512sum --check <<<"$SHA512 maven.tar.gz"
        tar -xzf maven.tar.gz -C /opt
        ln -s "/opt/apache-maven-$MAVEN/bin/mvn" /usr/local/bin
        pip install 'cmake==4.4.*'
    # Debian has no GCC 16. With --sysroot, the one from conda-forge uses Debian's headers and libraries.
    - name: Install GCC
      shell: bash
      run: |
        pip install py-rattler==0.30.2
        python3 - "gxx_impl_linux-64=16" <<'END'
        import asyncio, os, rattler, sys
        records = asyncio.run(rattler.solve(["conda-forge"], sys.argv[1:], virtual_packages=rattler.VirtualPackage.detect()))
        asyncio.run(rattler.install([each for each in records if each.name.source != "sysroot_linux-64"], "/opt/gcc", show_progress=False))
        os._exit(0)  # the library's threads can crash the interpreter while it shuts down
        END
        for name in cc gcc g++; do
          printf '#!/bin/sh\nexec /opt/gcc/bin/x86_64-conda-linux-gnu-%s --sysroot=/ "$@"\n' "$name" >"/usr/local/bin/$name"
          chmod +x "/usr/local/bin/$name"
        done

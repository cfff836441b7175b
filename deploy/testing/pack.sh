#!/usr/bin/env bash
# pack.sh wheel|npm|jar|go-module FOLDER PROGRAM...: packs the programs. `make packages` runs it, with PACKAGE_ENV.
set -euo pipefail
umask 022
kind=$1 out=$2 stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
declare -A programs is_dynamic wheel_arch=([amd64]=x86_64 [arm64]=aarch64) npm_arch=([amd64]=x64 [arm64]=arm64)

fail() { echo "make $kind: $1" >&2; exit 1; }

add_program() { # FILE
  local headers arch
  headers=$(LC_ALL=C readelf --file-header --program-headers "$1") || fail "$1 is not a program for Linux"
  case $headers in
    *X86-64*) arch=amd64 ;;
    *AArch64*) arch=arm64 ;;
    *) fail "$1 is neither for amd64 nor for arm64" ;;
  esac
  [[ ! -v programs[$arch] ]] || fail "${programs[$arch]} and $1 are both for $arch: give one"
  programs[$arch]=$1
  [[ $headers == *INTERP* ]] || return 0
  is_dynamic[$arch]=1
  echo "make $kind: $1 is not static, so the package runs only where its libraries are installed, as on this machine" >&2
}

archive() { # FOLDER-IN-STAGE NAME
  cp LICENSE "$stage/$1"
  tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u+w,go=rX -czf "$out/$2" -C "$stage" "$1"
  echo "$out/$2"
}

set_version() { sed -i "s/\b0\.0\.0\b/$RELEASE/g" "$1"; }

pack_wheel() {
  local arch cpu platforms
  for arch in "${!programs[@]}"; do
    cpu=${wheel_arch[$arch]}
    rm -f "$out"/skiff_kafka-*"_$cpu.whl" # pip would prefer an older release in this folder to a prerelease
    platforms=manylinux2014_$cpu.musllinux_1_1_$cpu
    [[ ! -v is_dynamic[$arch] ]] || platforms=linux_$cpu # the tag of a local build, which PyPI refuses
    python3 deploy/testing/python/backend.py "${programs[$arch]}" "$platforms" "$out"
  done
}

# One package has all programs. With an optional one for each platform, `npm ci` fails unless they are all in a registry.
pack_npm() {
  local arch
  cp -r deploy/testing/node "$stage/package"
  set_version "$stage/package/package.json"
  for arch in "${!programs[@]}"; do install "${programs[$arch]}" "$stage/package/skiff-linux-${npm_arch[$arch]}"; done
  archive package "skiff-kafka-$RELEASE.tgz"
}

pack_jar() {
  local arch resources=$stage/src/main/resources name=skiff-kafka-$RELEASE
  command -v mvn >/dev/null || fail "mvn is not installed: install Maven 3.10 and JDK 25"
  cp -r deploy/testing/java/{pom.xml,src} "$stage"
  set_version "$stage/pom.xml"
  install -D -m 644 LICENSE "$resources/META-INF/LICENSE"
  for arch in "${!programs[@]}"; do install -D "${programs[$arch]}" "$resources/skiff/kafka/skiff-linux-$arch"; done
  mvn --batch-mode --quiet --file "$stage" "-Dproject.build.outputTimestamp=$SOURCE_DATE_EPOCH" compile jar:jar
  cp "$stage/target/$name.jar" "$out"
  cp "$stage/pom.xml" "$out/$name.pom"
  echo "$out/$name.jar"
}

# Go's modules hold source, so the programs lie beside this one.
pack_go_module() {
  local arch
  cp -r deploy/testing/go "$stage/skifftest"
  archive skifftest "skifftest-$RELEASE.tar.gz"
  for arch in "${!programs[@]}"; do install "${programs[$arch]}" "$out/skiff-linux-$arch"; done
}

(($# > 2)) || fail "BINARIES names no program"
for program in "${@:3}"; do add_program "$program"; done
mkdir -p "$out"
"pack_${kind/-/_}"

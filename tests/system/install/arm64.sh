#!/usr/bin/env bash
# Builds for arm64, and runs the programs of tests/unit and the packaged node under qemu.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
[[ $arch != arm64 ]] || skip_all "on this machine make check tests arm64"
for tool in clang-22 aarch64-linux-gnu-ld qemu-aarch64 apt-get; do
  command -v "$tool" >/dev/null || skip_all "$tool is missing (Debian packages clang-22, crossbuild-essential-arm64, qemu-user)"
done
cd "$root" || exit 1
deploy/package/sysroot.sh arm64 || skip_all "apt cannot fetch the libraries for arm64"
qemu=(qemu-aarch64 -L "$root/build/sysroot-arm64")
programs=()
for source in $(find tests/unit -name 'test_*.c' ! -name test_verdict.c); do programs+=("build/release-arm64/${source%.c}"); done

must "it builds without a warning" build_with "$root" "$(page_block docs/operate/install.md CROSS=arm64)" WERROR=1
must "so do the unit tests" quiet_make CROSS=arm64 WERROR=1 "${programs[@]}"
for program in "${programs[@]}"; do
  [[ $program != */test_confine ]] || { skip test_confine "qemu-user refuses seccomp filters"; continue; }
  check "${program##*/}" env -u CK_TAP_LOG_FILE_NAME "${qemu[@]}" "$program"
done

dpkg-deb --extract "$(built 'skiff_*_arm64.deb')" "$work/package"
start_node "${qemu[@]}" "$work/package/usr/bin/skiff"
check "the program of the package takes records" produce "$address"
check "gives them back" has_records "$address"
check "and stops in order" stop_node
start_node "$skiff"
check "this machine's program reads its data" has_records "$address"
stop_node

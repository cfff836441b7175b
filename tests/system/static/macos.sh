#!/usr/bin/env bash
# computes
# Compiles and links for macOS on arm64. Nothing here can run the result.
. "$(dirname "${BASH_SOURCE[0]}")/../install/lib.sh"
program=$root/build/static-macos/skiff

must "it builds without a warning" build_with "$root" "$(page_block docs/operate/install.md static-macos)" WERROR=1
same "it is a Mach-O program for arm64" " feedfacf 0100000c 00000000 00000002" "$(od -An -tx4 -N16 "$program")"
same "which needs only the system's library" /usr/lib/libSystem.B.dylib "$(head -c 16384 "$program" | grep -aoE '[[:graph:]]+\.dylib')"

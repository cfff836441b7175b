#!/usr/bin/env bash
# `make` on a machine where something is not installed: one line that names all of it and what installs it, before anything is compiled.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about building Skiff"

mkdir -p "$work/empty/deploy"
cp "$root/deploy/compiler.sh" "$work/empty/deploy"
build_with() { (unset MAKEFLAGS MFLAGS MAKELEVEL; make -C "$work/empty" -f "$root/Makefile" --no-print-directory "CC=$1" 2>&1); }

said=$(build_with no-such-compiler)
same "no compiler: the status" 2 $?
matches "no compiler: it is named, with the way out" "needs GCC 16 or clang 22, and 'no-such-compiler' is neither.*'make deps' installs" "$said"
same "no compiler: one line" 1 "$(wc -l <<<"$said")"

older="$("$root/deploy/compiler.sh") -w -U__GNUC__ -D__GNUC__=15 -U__clang_major__"
matches "an older compiler: one line" $'^[^\n]*needs GCC 16 or clang 22[^\n]*$' "$(build_with "$older")"

mkdir "$work/bin" && printf '#!/bin/sh\n[ "$1" = --version ] && echo Python 3.11.2\n' >"$work/bin/python3" && chmod +x "$work/bin/python3"
matches "an older Python: one line" $'^This needs Python 3.15 [^\n]* Python 3.11.2[^\n]*$' "$(PATH=$work/bin:$PATH "$root/deploy/deps.sh" tests 2>&1)"

# A compiler that finds no header of zstd and of lz4.
printf '#!/bin/sh\ninput=$(cat)\ncase $input in *zstd.h*|*lz4*) exit 1 ;; esac\n' >"$work/cc"
chmod +x "$work/cc"
matches "no headers: all of them are named" "Not installed: <zstd.h> <lz4frame.h>\. 'make deps' installs" "$(build_with "$work/cc")"
same "nothing was made" deploy "$(ls "$work/empty")"

#!/usr/bin/env bash
# `make` on a machine where something is not installed: one line that names all of it and what installs it, before anything is compiled.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about building Skiff"

mkdir -p "$work/empty"
build_with() { (unset MAKEFLAGS MFLAGS MAKELEVEL; make -C "$work/empty" -f "$root/Makefile" --no-print-directory "CC=$1" 2>&1); }

said=$(build_with no-such-compiler)
same "no compiler: the status" 2 $?
matches "no compiler: it is named, with the way out" "Not installed: no-such-compiler.*'make deps' installs" "$said"
same "no compiler: one line" 1 "$(wc -l <<<"$said")"

# A compiler that finds no header of zstd and of lz4.
printf '#!/bin/sh\ninput=$(cat)\ncase $input in *zstd.h*|*lz4*) exit 1 ;; esac\n' >"$work/cc"
chmod +x "$work/cc"
matches "no headers: all of them are named" "Not installed: <zstd.h> <lz4frame.h>\. 'make deps' installs" "$(build_with "$work/cc")"
prints_nothing "nothing was made" ls "$work/empty"

#!/usr/bin/env bash
# `skiff server --config FILE` with a disk that fails, and a clock that is wrong, on demand: the files `fault` and `clock` beside the config say
# how (disk_fault.c).
build=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../../build/release" && pwd)
SKIFF_FAULT=$(dirname "$3")/fault SKIFF_CLOCK=$(dirname "$3")/clock LD_PRELOAD=$build/disk-fault.so exec "$build/skiff" "$@"

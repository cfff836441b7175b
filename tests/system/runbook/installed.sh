#!/usr/bin/env bash
# `skiff server --config FILE` with the program that a test has installed beside the config. Without one it runs this build, with a disk that
# fails on demand.
program=$(dirname "$3")/program
[[ -e $program ]] || program=$(dirname "${BASH_SOURCE[0]}")/../disks/faulty_node.sh
exec "$program" "$@"

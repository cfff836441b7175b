# shellcheck shell=bash disable=SC2034
# Sourced by the scripts that pack the program: SCRIPT PROGRAM FOLDER, at the top of the source tree, with PACKAGE_ENV of deploy/package.mk.
# Gives them the temporary folder `stage`, with the stripped program in it. The same program and commit give the same bytes.
set -euo pipefail
umask 022
out=$2 version=$RELEASE${COMMIT:++$COMMIT}
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir -p "$out"
"${TOOL_PREFIX}strip" --remove-section=.comment -o "$stage/skiff" "$1"

fail() { echo "${0##*/}: $1" >&2; exit 1; }
pack() { tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner "$@"; }

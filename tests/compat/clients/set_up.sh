#!/usr/bin/env bash
# Runs the `setup` of a client, with its output and status. It runs again only after a change below tests/compat, because it replaces
# files that another test may be using; and one at a time, because setups share Maven's repository and some of their folders.
#
#   set_up.sh CLIENT
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
stamps=$here/../../../build/compat/set-up
stamp=$stamps/$1

is_set_up() { [[ -e $stamp && -z $(find "$here/.." -type f -newer "$stamp" -print -quit) ]]; }

is_set_up && exit
mkdir -p "$stamps"
exec 9>"$stamps/.lock"
flock 9
is_set_up || { "$here/$1/setup" 9>&- && touch "$stamp"; }

#!/usr/bin/env bash
# files.sh [PATHSPEC]...: the project's files that .gitignore does not exclude. An empty repository answers, so that the list is the same
# in a clone and in a source archive, and has the files that nobody has added yet.
set -euo pipefail
cd "$(dirname "$0")/../.."
empty=$(mktemp -d)
trap 'rm -rf "$empty"' EXIT
git init --quiet --bare --template= "$empty"
git --git-dir="$empty" --work-tree=. -c core.quotePath=false ls-files --others --exclude-standard -- "$@"

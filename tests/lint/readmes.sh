#!/usr/bin/env bash
# Each folder of broker/ and controller/ has a README of at most a page, which names all its source files. `disk_*` names a family.
set -u
shopt -s nullglob
cd "$(dirname "$0")/../.." || exit 2
words_max=500

faults_of() { # FOLDER
  local page=$1/README.md names name file
  [[ -e $page ]] || { echo "it is missing"; return; }
  (($(wc -w <"$page") <= words_max)) || echo "it has more than $words_max words"
  # shellcheck disable=SC2016 # the backquotes are Markdown
  mapfile -t names < <(grep -oP '`\K[\w*]*\w[\w*]*(?=(\.[ch*]|\.\[ch\])?`)' "$page")
  for file in "$1"/*.c; do
    file=${file##*/}
    # shellcheck disable=SC2053 # the name is a pattern
    for name in "${names[@]}"; do [[ ${file%.c} != $name ]] || continue 2; done
    echo "it lacks $file"
  done
}

while read -r folder; do
  faults=$(faults_of "$folder")
  echo "${faults:+not }ok - $folder/README.md${faults:+: ${faults//$'\n'/; }}"
done < <(find broker controller -type d ! -name web | sort)

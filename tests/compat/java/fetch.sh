# Sourced by setups: fetch DIR BUILD copies the jars that DIR/pom.xml asks for to BUILD/libs, once.
# Those jars, and the programs that use them, need Java 25 and Maven 3.10.
fetch() {
  needs_release Java 25 "$(java --version 2>/dev/null)"
  mkdir -p "$2"
  # Scripts that share a folder run side by side, and without the lock one would remove what the other is copying.
  (flock 9 && fetch_locked "$@") 9>"$2.lock" || exit
}
fetch_locked() {
  if ! cmp -s "$1/pom.xml" "$2/resolved"; then
    needs_release Maven 3.10 "$(mvn -B --version 2>/dev/null)"
    rm -rf "$2/libs"
    if ! mvn -q -B --global-settings "$(dirname "${BASH_SOURCE[0]}")/central-only.xml" -f "$1/pom.xml" dependency:copy-dependencies \
      -DoutputDirectory="$2/libs" >"$2/maven.log" 2>&1; then
      echo "Maven could not fetch what $1/pom.xml asks for (see $2/maven.log)"
      exit 77
    fi
    cp "$1/pom.xml" "$2/resolved"
  fi
}
needs() { # PROGRAM...
  local program
  for program; do command -v "$program" >/dev/null || { echo "$program is not installed"; exit 77; }; done
}
needs_release() { # NAME LEAST TEXT: the first number in TEXT is the installed version
  local installed=0
  [[ ! $3 =~ [0-9]+(\.[0-9]+)* ]] || installed=${BASH_REMATCH[0]}
  printf '%s\n' "$2" "$installed" | sort -C -V || { echo "$1 $2 or later is not installed"; exit 77; }
}

# Sourced by setups: fetch DIR BUILD copies the jars that DIR/pom.xml asks for to BUILD/libs, once.
fetch() {
  mkdir -p "$2"
  # Scripts that share a folder run side by side, and without the lock one would remove what the other is copying.
  (flock 9 && fetch_locked "$@") 9>"$2.lock" || exit
}
fetch_locked() {
  if ! cmp -s "$1/pom.xml" "$2/resolved"; then
    rm -rf "$2/libs"
    if ! MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS-}" \
      mvn -q -B --global-settings "$(dirname "${BASH_SOURCE[0]}")/central-only.xml" -f "$1/pom.xml" validate \
      dependency:copy-dependencies -DoutputDirectory="$2/libs" >"$2/maven.log" 2>&1; then
      echo "Maven is not 3.10 on Java 25, or could not fetch what $1/pom.xml asks for (see $2/maven.log)"
      exit 77
    fi
    cp "$1/pom.xml" "$2/resolved"
  fi
}
needs() { # PROGRAM...
  local program
  for program; do command -v "$program" >/dev/null || { echo "$program is not installed"; exit 77; }; done
}

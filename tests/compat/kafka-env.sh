# Sourced by the scripts that run Apache Kafka's own programs: resolves them from Maven once and sets the class path.
#
# kafka_missing      why Kafka cannot be run here, or nothing
# kafka_resolve      copies the jars into build/kafka-VERSION/libs
# kafka_java ARGS    java with the class path; with kafka_prefix=exec in place of the shell
#
# KAFKA_RELEASE names an older version than that of pom.xml. KAFKA_SHORT_LIVED=1 is for tests, whose JVMs live for seconds: they then do
# without the optimizing compiler, and map their classes from an archive.

kafka_root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
kafka_version=$(sed -n 's/.*<kafka.version>\(.*\)<.*/\1/p' "$kafka_root/tests/compat/pom.xml")
kafka_dir=$kafka_root/build/kafka-$kafka_version
[[ -z ${KAFKA_RELEASE-} ]] || kafka_version=$KAFKA_RELEASE kafka_dir=$kafka_root/build/old-kafka-$KAFKA_RELEASE
kafka_classes=$kafka_dir/classes.jsa

kafka_missing() {
  command -v java >/dev/null || { echo "java is not installed"; return; }
  [[ -e $kafka_dir/resolved ]] && return
  command -v mvn >/dev/null || { echo "mvn (Maven) is not installed"; return; }
  kafka_resolve 2>/dev/null || echo "Maven could not fetch Apache Kafka $kafka_version (see $kafka_dir/maven.log)"
}

kafka_resolve() {
  [[ -e $kafka_dir/resolved ]] && return
  mkdir -p "$kafka_dir"
  (flock 9 && kafka_fetch) 9>"$kafka_dir/lock"
}
kafka_fetch() {
  [[ -e $kafka_dir/resolved ]] && return
  if ! MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS-}" mvn -q -B -f "$kafka_root/tests/compat/pom.xml" validate \
    dependency:copy-dependencies -Dkafka.version="$kafka_version" -DoutputDirectory="$kafka_dir/libs" >"$kafka_dir/maven.log" 2>&1; then
    echo "mvn could not fetch Apache Kafka $kafka_version: see $kafka_dir/maven.log" >&2
    return 1
  fi
  touch "$kafka_dir/resolved"
  [[ -n ${KAFKA_SHORT_LIVED-} && -z ${KAFKA_RELEASE-} ]] || return 0
  "$kafka_root/tests/compat/kafka-classes.sh" &>"$kafka_dir/classes.log" 9>&- || echo "Kafka starts slowly: see $kafka_dir/classes.log" >&2
}

# Warnings only: the tools' output is compared with text that Kafka prints on stdout.
kafka_java() {
  local quick=()
  [[ -z ${KAFKA_SHORT_LIVED-} ]] || quick=(-XX:TieredStopAtLevel=1 -Xlog:disable)
  [[ -z ${KAFKA_SHORT_LIVED-} || ! -e $kafka_classes ]] || quick+=(-XX:SharedArchiveFile="$kafka_classes")
  # Java 25 would print warnings about Kafka's libraries into the output that tests compare.
  ${kafka_prefix-} java "${quick[@]}" --enable-native-access=ALL-UNNAMED -Dsun.misc.unsafe.memory.access=allow \
    -cp "$kafka_dir/libs/*" -Dorg.slf4j.simpleLogger.defaultLogLevel="${KAFKA_LOG_LEVEL:-warn}" \
    -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS "$@"
}

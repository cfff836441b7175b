#!/usr/bin/env bash
# The jar, as docs/use/testing.md installs it, in a root that has only Java.
# shellcheck source=tests/system/packages/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
need javac mvn
fetch mvn --batch-mode --file "$bare/app" dependency:copy-dependencies -DoutputDirectory=lib
add_java

mvn() { command mvn --batch-mode "-DlocalRepositoryPath=$work/repository" "$@"; }
run_tests() {
  local classes=(--select-class "SuiteTest\$${1^}")
  [[ $1 != passing ]] || classes+=(--select-class "SuiteTest\$Shared" --select-class OrdersTest)
  in_root "$jdk/bin/java" -XX:TieredStopAtLevel=1 -cp '.:lib/*' org.junit.platform.console.ConsoleLauncher execute "${classes[@]}" \
    --config=junit.jupiter.execution.parallel.{enabled=true,mode.default=concurrent}
}

dist=$root/build/dist must "the jar installs" as_the_manual_says "mvn install"
cp "$work"/repository/skiff/skiff-kafka/*/*.jar "$bare/app/lib"
version=$(basename "$work"/repository/skiff/skiff-kafka/*/)
maven_lib=$(command mvn --batch-mode --version | sed -n 's/^Maven home: //p')/lib
check "Maven sorts $version before its release" shows "^ *$version (<|== ${version%-*}$)" \
  java -cp "$maven_lib/*" org.apache.maven.artifact.versioning.ComparableVersion "$version" "${version%-*}"
{
  echo 'import static org.junit.jupiter.api.Assertions.*; import org.junit.jupiter.api.*; import org.junit.jupiter.api.extension.*;'
  manual_block "class OrdersTest"
} >"$bare/app/OrdersTest.java"
must "the tests compile" in_root "$jdk/bin/javac" -J-XX:TieredStopAtLevel=1 -cp 'lib/*' {Shop,SuiteTest,OrdersTest}.java
check_suite " 11 tests successful"

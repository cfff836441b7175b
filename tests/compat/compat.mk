# Apache Kafka's own programs against ours; they need Java and Maven, and are skipped without.
COMPAT_RUN += tests/compat/java_tools.sh tests/compat/java_groups.sh tests/compat/java_admin.sh
# Minutes: every way to reset offsets, with two tools; controllers and brokers apart; Apache Kafka itself runs beside Skiff.
COMPAT_RUN += tests/security/clients.sh tests/security/rights_beside_kafka.sh tests/compat/cleaned_logs.sh tests/compat/coordinator_logs.sh tests/compat/java_console.sh tests/compat/kafka_files.sh tests/compat/tools/beside.sh tests/compat/java_group_tool.sh tests/compat/java_throttle.sh tests/compat/java_log_dirs.sh tests/compat/request_percentage.sh tests/compat/java_roles.sh tests/compat/java_quorum.sh tests/compat/java_storage.sh tests/compat/wire_diff.sh tests/compat/wire_generated.sh tests/compat/wire_three.sh
check-streams: all ## run the tests of Kafka Streams and its tool with group.protocol=streams (needs Java and Maven)
	tests/run.py -t 7200 tests/compat/streams_tests.sh
COMPAT_RUN += tests/compat/streams_tests.sh
.PHONY: check-streams
CHECK_RUN += tests/compat/expectations.sh
COMPAT_RUN += 'tests/compat/expectations.sh kafka'

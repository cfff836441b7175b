# Apache Kafka's own programs against ours; they need Java and Maven, and are skipped without.
COMPAT_RUN += $(patsubst %,tests/compat/%.sh,cleaned_logs config_values coordinator_logs dump_log kafka_files kafka_recovers \
                request_percentage schemas/beside schemas/values streams_tests tools/beside) $(wildcard tests/compat/java_*.sh tests/compat/wire_*.sh)
COMPAT_RUN += 'tests/compat/wire_dropped.sh --generated'
COMPAT_RUN += 'tests/compat/expectations.py kafka' 'tests/compat/tutorial/run.py --with-java'
ORACLE_RUN += 'tests/compat/oracle/sequences.sh --count 600' 'tests/compat/oracle/sequences.sh --slow-flush --seed 601 --count 300 --jobs 30'
COMPAT_RUN += $(sort $(shell find tests/compat/tables -maxdepth 1 -name '*.py' -perm -u+x))
CHECK_RUN += tests/compat/expectations.py tests/compat/oracle/regressions.sh tests/compat/partition_txn.sh tests/compat/tutorial/fast.sh
CHECK_RUN += tests/compat/oracle/test_allowed.py

$(call tool, tests/compat/config_values.c, $(call archives,common/config))
$(call tool, tests/compat/schema_answers.c, $(call archives,broker/registry/formats))
$(call tool, tests/compat/write_log.c, $(call archives,broker/storage/log) $(call archives,common/io))

# A run needs 3,000 sequences to succeed in every version.
oracle-search: release-build ## send fresh random sequences of requests to Skiff and to Apache Kafka, and compare the responses
	tests/compat/oracle/sequences.sh --seed $$SRANDOM --count 3000
.PHONY: oracle-search

check-dump-log: tests/compat/dump_log.sh
check-streams: tests/compat/streams_tests.sh
check-tutorials: tests/compat/tutorial/run.py
# librdkafka's own test-suite on Apache Kafka and on Skiff: more than an hour, and a built checkout that LIBRDKAFKA names.
check-librdkafka: tests/compat/librdkafka_tests.sh
check-dump-log check-streams check-tutorials check-librdkafka: release-build
	tests/run.py -t 10000 $(filter tests/%,$^)
.PHONY: check-dump-log check-streams check-tutorials check-librdkafka

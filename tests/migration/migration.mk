# skiff adopt and skiff export-kafka, with real processes. All but the first need Java and Maven.
CHECK_RUN += tests/migration/round_trip.sh
COMPAT_LONG += tests/migration/with_kafka.sh
check-migration: all $(addprefix $(B)/,probe admin txn-client failover-client) ## move clusters between Apache Kafka and Skiff, both ways
	tests/run.py -t 1800 $(addprefix tests/migration/,round_trip.sh with_kafka.sh dynamic_quorum.sh streams_group.sh from_zookeeper.sh)
	KAFKA_RELEASE=3.9.2 tests/run.py -t 1800 tests/migration/with_kafka.sh
	tests/compat/tutorial/run.py MIGRATION
NIGHTLY += check-migration
.PHONY: check-migration

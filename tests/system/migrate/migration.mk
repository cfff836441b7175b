# skiff adopt and skiff export-kafka, with real processes. Those of MIGRATION_RUN need Java and Maven.
CHECK_RUN += tests/migration/round_trip.sh tests/migration/configs.sh
MIGRATION_RUN := $(addprefix tests/migration/,with_kafka.sh kafka_4_4.sh dynamic_quorum.sh streams_group.sh from_zookeeper.sh) \
                 'KAFKA_RELEASE=3.9.2 tests/migration/with_kafka.sh'
COMPAT_RUN += $(MIGRATION_RUN)
check-migration: all $(addprefix $(B)/,probe admin txn-client failover-client) ## move clusters between Apache Kafka and Skiff, both ways
	tests/run.py -t 1800 tests/migration/round_trip.sh tests/migration/configs.sh $(MIGRATION_RUN) 'tests/compat/tutorial/run.py MIGRATION'
.PHONY: check-migration

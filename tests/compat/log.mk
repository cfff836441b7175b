# Apache Kafka's DumpLogSegments reads what our log writes.
$(B)/write-log: $(B)/tests/compat/write_log.o $(B)/broker/storage/log.a $(B)/broker/storage/compaction.a $(B)/proto/records.a $(B)/proto.a $(B)/common/io.a $(B)/common/store.a $(B)/common/crypto.a $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $< $(call GROUP,$(filter %.a,$^)) $(LIBS)

COMPAT_LOG := tests/compat/dump_log.sh
COMPAT_RUN += $(COMPAT_LOG) tests/compat/kafka_recovers.sh
CHECK_NEEDS += $(B)/write-log
check-dump-log: $(B)/write-log ## let Apache Kafka's DumpLogSegments judge our files (needs Java and Maven)
	tests/run.py -t 300 $(COMPAT_LOG)
.PHONY: check-dump-log
CHECK_RUN += tests/compat/partition_txn.sh

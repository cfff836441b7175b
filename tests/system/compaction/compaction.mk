# Compaction with real processes.
COMPACTION_TESTS := $(addprefix tests/compaction/,cleaner_settings.sh cleaned_replicas.sh cleaned_readers.sh)
CHECK_RUN += $(COMPACTION_TESTS)
check-compaction: all $(addprefix $(B)/,probe admin) ## compact topics on real nodes: policies, settings, kills, readers
	tests/run.py $(COMPACTION_TESTS)
.PHONY: check-compaction

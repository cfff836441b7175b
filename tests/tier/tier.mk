# Tiered storage with real processes and real stores.
$(B)/store-contract: $(B)/store-%: $(B)/tests/tier/store_%.o $(B)/libio.a $(B)/libcrypto.a $(B)/libcommon.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ $(LIBS) $(CHECK_LIBS)

CHECK_RUN += tests/tier/life.sh

RESTORE_TESTS := tests/tier/restore.sh tests/tier/restore_cases.sh
CHECK_RUN += tests/tier/restore.sh tests/tier/restore_cases.sh
check-restore: all $(B)/admin ## restore a cluster from its object store alone
	tests/run.sh $(RESTORE_TESTS)
.PHONY: check-restore

# Tiered storage with real processes and real stores.

# The stores by themselves. Their programs are built with the sanitizers where the other C tests are.
STORE_PROGRAMS := $(B)/store-contract $(B)/store-call
STORE_TESTS := tests/tier/stores.py tests/tier/store_credentials.py
$(STORE_PROGRAMS): $(B)/store-%: $(B)/tests/tier/store_%.o $(B)/common/io.a $(B)/common/store.a $(B)/common/crypto.a $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ $(LIBS) $(CHECK_LIBS)
ASAN_NEEDS += $(STORE_PROGRAMS)
CHECK_RUN_ASAN += $(STORE_TESTS)
check-stores: export STORE_TOOLS = $(B)
check-stores: all $(B)/admin $(B)/probe $(STORE_PROGRAMS) ## the directory and S3 as object stores: also timeouts, 2 GiB, moto, SeaweedFS and MinIO
	tests/run.py -t 900 $(STORE_TESTS) tests/tier/stores_long.py tests/tier/other_stores.py
DEPLOY_NEEDS += $(STORE_PROGRAMS)
DEPLOY_RUN += tests/tier/stores_long.py tests/tier/other_stores.py
.PHONY: check-stores

TIER_TESTS := tests/tier/life.sh tests/tier/outages.sh tests/tier/owner.sh
CHECK_RUN += tests/tier/life.sh tests/tier/outages.sh tests/tier/s3_settings.sh
DEPLOY_RUN += tests/tier/owner.sh
DEPLOY_RUN_RELEASED += tests/tier/released_store.sh
check-tiered: all $(B)/admin $(B)/probe ## tiered topics on real nodes, also while the store fails
	tests/run.py $(TIER_TESTS)
.PHONY: check-tiered

RESTORE_TESTS := tests/tier/restore.sh tests/tier/restore_cases.sh tests/tier/restore_s3.sh tests/tier/live_copy.sh
CHECK_RUN += tests/tier/restore.sh tests/tier/restore_cases.sh
DEPLOY_RUN += tests/tier/restore_s3.sh tests/tier/live_copy.sh
check-restore: all $(B)/admin ## restore a cluster from its object store alone
	tests/run.py $(RESTORE_TESTS)
.PHONY: check-restore

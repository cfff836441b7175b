# Programs for tests with real processes, and the scenarios (every script here but the library).
WIRE_OBJ := $(B)/tests/integration/wire.o $(B)/libcommon.a
$(B)/probe: $(B)/tests/integration/probe.o $(WIRE_OBJ)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/admin: $(B)/tests/integration/admin.o $(B)/libcommon.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ -lrdkafka -pthread
$(B)/txn-client: $(B)/tests/integration/txn_client.o
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ -lrdkafka -pthread
$(B)/tear: $(B)/tests/integration/tear.o $(B)/libcommon.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/bad-input: $(B)/tests/integration/bad_input.o $(WIRE_OBJ)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^

$(B)/group-watch: $(B)/tests/integration/group_watch.o $(WIRE_OBJ)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/limits: $(B)/tests/integration/limits.o $(WIRE_OBJ)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/scrape: $(B)/tests/integration/scrape.o
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/hostile: $(B)/tests/integration/hostile.o $(B)/tests/integration/wire.o $(ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $(filter %.o,$^) $(call GROUP,$(ARCHIVES)) $(LIBS)
$(B)/request-limits: $(B)/tests/integration/request_limits.o $(B)/tests/integration/wire.o $(ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $(filter %.o,$^) $(call GROUP,$(ARCHIVES)) $(LIBS)
INTEGRATION_NEEDS := $(B)/limits $(B)/hostile $(B)/request-limits $(B)/scrape $(B)/group-watch $(B)/probe $(B)/admin $(B)/tear $(B)/bad-input $(B)/failover-client $(B)/disk-fault.so $(B)/write-log $(B)/txn-client $(B)/load
INTEGRATION := $(filter-out %/lib.sh %/crowd.sh %/cgroup.sh %/voters.sh %/machines.sh %/bank.sh %/transactions_cut_off.sh,$(sort $(wildcard tests/integration/*.sh)))
INTEGRATION += tests/integration/nodes/add_and_drain.sh
CHECK_NEEDS += $(INTEGRATION_NEEDS)
CHECK_RUN += $(INTEGRATION)

check-integration: all $(INTEGRATION_NEEDS) ## run the tests with real processes
	tests/run.py $(INTEGRATION)
check-amnesia: all $(INTEGRATION_NEEDS) ## the amnesia test at its full length: 50 rounds
	AMNESIA_ROUNDS=50 tests/run.py -t 900 tests/integration/amnesia.sh
check-nodes: all $(INTEGRATION_NEEDS) ## brokers are added, drained, replaced and removed under load
	tests/run.py -t 900 $(filter-out %/lib.sh,$(sort $(wildcard tests/integration/nodes/*.sh)))
NIGHTLY += check-amnesia check-nodes
.PHONY: check-nodes
nightly-limits: all $(INTEGRATION_NEEDS)
	LIMITS_FRAME_BYTES=1000000 BUDGET_ROUNDS=10 tests/run.py -t 1800 tests/integration/request_limits.sh tests/integration/request_budget.sh
nightly-cut-off: all $(INTEGRATION_NEEDS)
	CUT_OFF_ROUNDS=10 tests/run.py -t 900 tests/integration/cut_off.sh tests/integration/transactions_cut_off.sh
nightly-shard-threads: all $(INTEGRATION_NEEDS)
	@$(MAKE) --no-print-directory MODE=tsan build/tsan/skiff
	SHARDS_BUILD=tsan tests/run.py -t 900 tests/integration/shards.sh
NIGHTLY += nightly-limits nightly-cut-off nightly-shard-threads
.PHONY: check-integration check-amnesia nightly-limits nightly-cut-off nightly-shard-threads
# sanitized_nodes.sh and shards.sh run the server with sanitizers, which `make check` builds for the unit tests anyway.
ifeq ($(MODE),asan)
check-build: $(B)/skiff
endif

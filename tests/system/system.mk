# Programs for tests with real processes, and the scenarios (every script here but the library).
WIRE_OBJ := $(B)/tests/integration/wire.o $(B)/common.a
$(B)/probe: $(B)/tests/integration/probe.o $(WIRE_OBJ)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/admin: $(B)/tests/integration/admin.o $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ -lrdkafka -pthread
$(B)/txn-client: $(B)/tests/integration/txn_client.o
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ -lrdkafka -pthread
$(B)/tear: $(B)/tests/integration/tear.o $(B)/common.a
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
INTEGRATION_ASAN := tests/integration/sanitized_nodes.sh tests/integration/shards.sh
CHECK_RUN += $(filter-out $(INTEGRATION_ASAN),$(INTEGRATION))
CHECK_RUN_ASAN += $(INTEGRATION_ASAN)
COMPAT_RUN += 'tests/integration/tool_inputs.sh --kafka'

check-integration: all $(INTEGRATION_NEEDS) ## run the tests with real processes
	tests/run.py $(INTEGRATION)
NODES_TESTS := $(filter-out %/lib.sh,$(sort $(wildcard tests/integration/nodes/*.sh)))
check-nodes: all $(INTEGRATION_NEEDS) ## brokers are added, drained, replaced and removed under load
	tests/run.py -t 900 $(NODES_TESTS)
.PHONY: check-integration check-nodes

DEPLOY_RUN_RELEASED += tests/integration/nodes/upgraded.sh
DEPLOY_RUN += $(filter-out $(INTEGRATION) %/upgraded.sh,$(NODES_TESTS))
# At their full length.
DEPLOY_RUN += 'AMNESIA_ROUNDS=50 tests/integration/amnesia.sh' 'LIMITS_FRAME_BYTES=1000000 tests/integration/request_limits.sh' \
              'BUDGET_ROUNDS=10 tests/integration/request_budget.sh' 'CUT_OFF_ROUNDS=10 tests/integration/cut_off.sh' \
              'CUT_OFF_ROUNDS=10 tests/integration/transactions_cut_off.sh'

# The benchmark beside Apache Kafka: no part of `make check`.
LOAD_OBJ := $(patsubst %,$(B)/tests/bench/%.o,load load_closed load_consumers load_groups load_scale load_share load_sparse load_storage \
  load_transactions load_txn_failover open_loop members process raw receipts sharers transactor)
$(B)/load: $(LOAD_OBJ) $(B)/tests/integration/wire.o $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/floor: $(patsubst %,$(B)/tests/bench/%.o,floor open_loop raw ring) $(B)/tests/integration/wire.o $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/floor-small: $(patsubst %,$(B)/tests/bench/%.o,floor_small raw ring) $(B)/tests/integration/wire.o $(B)/common.a
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
$(B)/acl-check: $(B)/tests/bench/acl_check.o $(B)/controller/metadata.a $(B)/common.a
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^
bench-security: all $(B)/acl-check ## what TLS and ACLs cost, beside Apache Kafka
	tests/bench/security.sh
bench: all $(B)/acl-check $(B)/load $(B)/floor $(B)/floor-small $(B)/probe $(B)/failover-client ## measure beside Apache Kafka in one run (Maven and Java for its column)
	tests/bench/bench.sh
	tests/bench/security.sh
check-instructions: all ## count the instructions of produce, replication, fetch and commit; each has a bound
	tests/run.py -t 1800 tests/bench/instructions.sh
.PHONY: check-instructions bench bench-security

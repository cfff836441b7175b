# What looking at every record costs (produce.records.check): no part of `make check`.
$(B)/record-checks: $(patsubst %,$(B)/tests/bench/%.o,record_checks raw process) $(B)/tests/integration/wire.o $(B)/proto/records.a $(B)/proto.a $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ $(LIBS)
bench-record-checks: all $(B)/record-checks $(B)/probe ## what it costs to look at every record that comes
	tests/bench/record_checks.sh
.PHONY: bench-record-checks

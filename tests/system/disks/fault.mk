# Nodes whose disks fail on demand.
$(B)/disk-fault.so: tests/fault/disk_fault.c
	@mkdir -p $(@D)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) -std=c17 -O2 -g $(WARN) -D_GNU_SOURCE -fPIC -shared -fvisibility=hidden -o $@ $< -ldl
$(B)/produce-once: $(B)/tests/fault/produce_once.o $(B)/tests/integration/wire.o $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^

FAULT := $(filter-out %/volumes.sh %/faulty_node.sh,$(sort $(wildcard tests/fault/*.sh)))
CHECK_NEEDS += $(B)/disk-fault.so $(B)/produce-once
CHECK_RUN += $(FAULT)
check-fault: all $(INTEGRATION_NEEDS) $(B)/disk-fault.so $(B)/produce-once ## run the tests with failing disks
	tests/run.py $(FAULT)
.PHONY: check-fault

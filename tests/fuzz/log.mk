# The log's harnesses run on the simulator's disk.
$(B)/tests/fuzz/fuzz_log_recovery $(B)/tests/fuzz/fuzz_compaction: $(SIM_OBJ)
$(B)/tests/fuzz/fuzz_compaction: $(B)/libfixture.a

# Simulated clusters.  The linker gives every allocation to the simulated node that makes it (tests/sim/memory.c).
SIM_WRAP := $(foreach f,alloc calloc realloc free strndup strdup,-Wl,--wrap=mem_$(f))
SIM_PROGRAMS := sim $(addprefix tests/sim/programs/,raft_sim group_sim txn_sim share_sim tier_sim)
$(B)/sim: $(B)/tests/sim/main.o
$(addprefix $(B)/,$(filter-out sim,$(SIM_PROGRAMS))): %: %.o
$(SIM_PROGRAMS:%=$(B)/%): $(B)/libsim.a $(PURE_ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) $(SIM_WRAP) -o $@ $(filter %.o,$^) $(call GROUP,$(filter %.a,$^)) $(LIBS)
# Its crashes take the process's memory, too.
$(B)/tests/node/test_raft_store: private LDFLAGS_MODE := $(LDFLAGS_MODE) $(SIM_WRAP)

# `make check` runs each simulator's default seeds in the release build, and a tenth of them with sanitizers.
SIM_RUN_RELEASE := $(SIM_PROGRAMS:%=build/release/%)
SIM_RUN_ASAN := 'build/asan/sim --runs 20' 'build/asan/tests/sim/programs/raft_sim --runs 20' \
                'build/asan/tests/sim/programs/group_sim --runs 4' 'build/asan/tests/sim/programs/txn_sim --runs 4' \
                'build/asan/tests/sim/programs/share_sim --runs 3' 'build/asan/tests/sim/programs/tier_sim --runs 4'
sim: $(SIM_PROGRAMS:%=$(B)/%) ## build the simulators
check-sim: sim ## run each simulator's default seeds
	tests/run.py $(SIM_PROGRAMS:%=$(B)/%)
.PHONY: sim check-sim

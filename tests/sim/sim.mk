# Simulated clusters.  The linker gives every allocation to the simulated node that makes it (tests/sim/memory.c).
SIM_WRAP := $(foreach f,alloc calloc realloc free strndup strdup,-Wl,--wrap=mem_$(f))
SIM_PROGRAMS := sim $(addprefix tests/sim/programs/,raft_sim group_sim txn_sim share_sim tier_sim mistake_sim undelete_sim)
$(B)/sim: $(B)/tests/sim/main.o
$(addprefix $(B)/,$(filter-out sim,$(SIM_PROGRAMS))): %: %.o
$(B)/tests/sim/programs/tier_sim: $(patsubst %.c,$(B)/%.o,$(sort $(wildcard tests/sim/tier_scenario/*.c))) $(B)/libfixture.a
$(SIM_PROGRAMS:%=$(B)/%): $(B)/libsim.a $(PURE_ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) $(SIM_WRAP) -o $@ $(filter %.o,$^) $(call GROUP,$(filter %.a,$^)) $(LIBS)
# Its crashes take the process's memory, too.
$(B)/tests/node/test_raft_store: private LDFLAGS_MODE := $(LDFLAGS_MODE) $(SIM_WRAP)

# `make check` runs each simulator's default seeds in the release build, and a few of them with sanitizers.
SIM_RUN_RELEASE := $(SIM_PROGRAMS:%=build/release/%)
SIM_RUN_ASAN := 'build/asan/sim --runs 6' 'build/asan/tests/sim/programs/raft_sim --runs 10' \
                'build/asan/tests/sim/programs/group_sim --runs 2' 'build/asan/tests/sim/programs/txn_sim --runs 2' \
                'build/asan/tests/sim/programs/share_sim --runs 2' 'build/asan/tests/sim/programs/tier_sim --runs 2' \
                'build/asan/tests/sim/programs/mistake_sim --runs 6' 'build/asan/tests/sim/programs/undelete_sim --runs 2'
sim: $(SIM_PROGRAMS:%=$(B)/%) ## build the simulators
check-sim: sim ## run each simulator's default seeds
	tests/run.py $(SIM_PROGRAMS:%=$(B)/%)
.PHONY: sim check-sim

# The long run: SIMULATOR:SEEDS with sanitizers, and other seeds in the build of `make mutants`, which has all invariants and is about four
# times as fast. The tests of tests/node run beside them, since they reach marks that random faults do not.
LONG_SIM_TIMES ?= 1
LONG_SIM_ASAN := sim:200 raft_sim:200 group_sim:40 txn_sim:40 share_sim:24 tier_sim:40 mistake_sim:100 undelete_sim:40
LONG_SIM_FAST := sim:800 raft_sim:2000 group_sim:400 txn_sim:400 share_sim:300 tier_sim:300 mistake_sim:1500 undelete_sim:400
# $(call LONG_SIM_RUNS,MODE,FIRST-SEED,LIST)
LONG_SIM_RUNS = $(foreach run,$3,"build/$1/$(filter $(firstword $(subst :, ,$(run))) %/$(firstword $(subst :, ,$(run))),$(SIM_PROGRAMS)) \
                --seed $2 --runs $$(($(lastword $(subst :, ,$(run))) * $(LONG_SIM_TIMES)))")
LONG_SIM_TESTS := $(patsubst %.c,build/mutants/%,$(sort $(wildcard tests/node/test_*.c)))
LONG_SIM_MARKS := build/long-sim/marks
long-sim: ## many seeds of each simulator; each mark must be reached (LONG_SIM_TIMES=N: N times the seeds)
	@deploy/deps.sh tests
	@$(BUILD) MODE=asan sim $(call IN_ASAN,$(UNIT_SLOW)) $(SHARDED_PROGRAMS)
	@$(MAKE_MUTANTS) sim $(LONG_SIM_TESTS)
	@mkdir -p build/long-sim && : >$(LONG_SIM_MARKS)
	@MUTANT= SIM_MARKS=$(CURDIR)/$(LONG_SIM_MARKS) tests/run.py --name long-sim -t $$((3600 * $(LONG_SIM_TIMES))) -o build/long-sim \
	  $(call LONG_SIM_RUNS,asan,1,$(LONG_SIM_ASAN)) $(call LONG_SIM_RUNS,mutants,100001,$(LONG_SIM_FAST)) $(LONG_SIM_TESTS) \
	  'build/mutants/sim --faults restore,unclean,kill' $(call IN_ASAN,$(UNIT_SLOW)) $(SHARDED_PROGRAMS:%='TEST_SHARDS=3 %') \
	  'tests/sim/marks.py $(LONG_SIM_MARKS)'
.PHONY: long-sim

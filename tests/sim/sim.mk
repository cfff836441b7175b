# Simulated clusters.
SIM_PROGRAMS := sim $(addprefix tests/sim/programs/,raft_sim group_sim txn_sim share_sim tier_sim mistake_sim undelete_sim)
simulator = $(call program, $1, $2 tests/sim/programs/seed_runner.c, $(SIM_ARCHIVES) $(PURE_ARCHIVES), $(SIM_WRAP))
$(call simulator, sim, tests/sim/programs/main.c)
$(foreach name,$(filter-out sim,$(SIM_PROGRAMS)),$(call simulator, $(name), $(name).c))
$(B)/tests/sim/programs/tier_sim: $(call objects,tests/sim/tier_scenario/*.c)

# `make check` runs each simulator's default seeds in the release build, and a few of them with sanitizers.
SIM_RUN_RELEASE := $(SIM_PROGRAMS:%=build/release/%)
SIM_RUN_ASAN := 'build/asan/sim --runs 6' 'build/asan/tests/sim/programs/raft_sim --runs 10' \
                'build/asan/tests/sim/programs/group_sim --runs 2' 'build/asan/tests/sim/programs/txn_sim --runs 2' \
                'build/asan/tests/sim/programs/share_sim --runs 2' 'build/asan/tests/sim/programs/tier_sim --runs 2' \
                'build/asan/tests/sim/programs/mistake_sim --runs 6' 'build/asan/tests/sim/programs/undelete_sim --runs 2'
sim: $(SIM_PROGRAMS:%=$(B)/%)
check-sim: sim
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
LONG_SIM_TESTS = $(patsubst $(B)/%,build/mutants/%,$(filter $(B)/tests/node/%,$(UNIT)))
SHARDED_PROGRAMS = $(call IN_ASAN,$(UNIT_SHARDED))
LONG_SIM_MARKS := build/long-sim/marks
long-sim: ## long: many seeds of each simulator (LONG_SIM_TIMES=N: N times as many)
	@deploy/deps.sh tests
	@$(BUILD) MODE=asan sim $(call IN_ASAN,$(UNIT_SLOW)) $(SHARDED_PROGRAMS)
	@$(MAKE_MUTANTS) sim $(LONG_SIM_TESTS)
	@mkdir -p build/long-sim && : >$(LONG_SIM_MARKS)
	@MUTANT= SIM_MARKS=$(CURDIR)/$(LONG_SIM_MARKS) tests/run.py --name long-sim -t $$((3600 * $(LONG_SIM_TIMES))) -o build/long-sim \
	  $(call LONG_SIM_RUNS,asan,1,$(LONG_SIM_ASAN)) $(call LONG_SIM_RUNS,mutants,100001,$(LONG_SIM_FAST)) $(LONG_SIM_TESTS) \
	  'build/mutants/sim --faults restore,unclean,kill' $(call IN_ASAN,$(UNIT_SLOW)) $(SHARDED_PROGRAMS:%='TEST_SHARDS=3 %') \
	  'tests/sim/marks.py $(LONG_SIM_MARKS)'
.PHONY: long-sim

model: ## long: Spin explores a model of replication
	@deploy/deps.sh long
	@tests/run.py --name $@ -t 1800 $(patsubst %,'tests/sim/model/check.py %',$(shell tests/sim/model/check.py --list))

# Simulated clusters.
# The real commands wait in the simulation (features/operator/command.c).
SIM_COMMAND_WRAP := $(call wrap,$(addprefix io_,create env run stop drop_operations destroy) nanosleep clock_gettime fsync bootstrap_resolve \
                      progress_begin isatty profile_current)
# programs/crypto_model.c, and the login of commands.
SIM_SECURITY_WRAP := $(call wrap,crypto_pbkdf2 $(addprefix public_key_,of_curve destroy verifies) credentials_get)
$(call program, sim, tests/sim/programs/*.c tests/sim/*_scenario/*.c broker/registry/rest_queue.c, \
  $(SIM_ARCHIVES) $(PURE_ARCHIVES) $(foreach f,admin backup link nodes,$(call archives,broker/cli/$f)), $(SIM_WRAP) $(SIM_COMMAND_WRAP) \
  $(SIM_SECURITY_WRAP))
sim: $(B)/sim

# PRESET:SEEDS:SEEDS, in `make check` with sanitizers, and in a tenth of the long run.
SIM_PRESETS := all:8:300 logs:2:40 groups:1:15 transactions:1:15 shares:1:10 tiers:1:15 mistakes:4:40 undeletes:1:10 store:2:5 link:1:15 raft:10:50
SIM_FIELD = $(word $1,$(subst :, ,$(preset)))
# $(call SIM_RUNS,MODE,FIRST SEED,FIELD,FACTOR)
SIM_RUNS = $(foreach preset,$(SIM_PRESETS),"build/$1/sim $(call SIM_FIELD,1) --seed $2 --runs $$(($(call SIM_FIELD,$3) * $4))")
SIM_RUN_RELEASE := $(foreach preset,$(SIM_PRESETS),'build/release/sim $(call SIM_FIELD,1)')
SIM_RUN_ASAN = $(call SIM_RUNS,asan,1,2,1)
check-sim: sim
	tests/run.py $(subst build/release/,$(B)/,$(SIM_RUN_RELEASE))
.PHONY: sim check-sim

# The long run: 500 seeds with sanitizers, and 5,000 others in the build of `make mutants`, which has all invariants and is about four
# times as fast. The tests of tests/node run beside them, since they reach marks that random faults do not.
LONG_SIM_TIMES ?= 1
LONG_SIM_TESTS = $(patsubst $(B)/%,build/mutants/%,$(filter $(B)/tests/node/%,$(UNIT)))
SHARDED_PROGRAMS = $(call IN_ASAN,$(UNIT_SHARDED))
LONG_SIM_MARKS := build/long-sim/marks
long-sim: ## long: 5,500 seeds of the simulator (LONG_SIM_TIMES=N: N times as many)
	@deploy/deps.sh tests
	@$(BUILD) MODE=asan sim $(call IN_ASAN,$(UNIT_SLOW)) $(SHARDED_PROGRAMS)
	@$(MAKE_MUTANTS) sim $(LONG_SIM_TESTS)
	@mkdir -p build/long-sim && : >$(LONG_SIM_MARKS)
	@MUTANT= SIM_MARKS=$(CURDIR)/$(LONG_SIM_MARKS) tests/run.py --name long-sim -t $$((3600 * $(LONG_SIM_TIMES))) -o build/long-sim \
	  $(call SIM_RUNS,asan,1,3,$(LONG_SIM_TIMES)) $(call SIM_RUNS,mutants,100001,3,10 * $(LONG_SIM_TIMES)) $(LONG_SIM_TESTS) \
	  'build/mutants/sim logs --faults restore,unclean,kill' $(call IN_ASAN,$(UNIT_SLOW)) $(SHARDED_PROGRAMS:%='TEST_SHARDS=3 %') \
	  'tests/sim/marks.py $(LONG_SIM_MARKS)'
.PHONY: long-sim

sim-coverage: ## long: the lines and branches that 1,000 seeds of the simulator reach
	@deploy/deps.sh tests
	@$(BUILD) MODE=cov sim
	@find build/cov -name '*.gcda' -delete
	@tests/run.py --name $@ -t 3600 $(call SIM_RUNS,cov,1,3,2)
	@tests/sim/coverage.py $(PURE)
.PHONY: sim-coverage

model: ## long: Spin explores a model of replication
	@deploy/deps.sh long
	@tests/run.py --name $@ -t 1800 $(patsubst %,'tests/sim/model/check.py %',$(shell tests/sim/model/check.py --list))

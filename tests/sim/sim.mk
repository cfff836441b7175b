# Simulated clusters.
# The real commands wait in the simulation (features/operator/command.c).
SIM_COMMAND_WRAP := $(call wrap,$(addprefix io_,create env run catch_up stop drop_operations destroy) nanosleep clock_gettime fsync bootstrap_resolve \
                      progress_begin isatty profile_current)
# programs/crypto_model.c, and the login of commands.
SIM_SECURITY_WRAP := $(call wrap,crypto_pbkdf2 $(addprefix public_key_,of_curve destroy verifies) credentials_get)
simulator = $(call program, $1, $2 broker/registry/rest_queue.c, \
  $(SIM_ARCHIVES) $(PURE_ARCHIVES) $(foreach f,admin backup link nodes,$(call archives,broker/cli/$f)), $(SIM_WRAP) $(SIM_COMMAND_WRAP) \
  $(SIM_SECURITY_WRAP))
$(call simulator, sim, tests/sim/programs/*.c tests/sim/*_scenario/*.c)
sim: $(B)/sim
$(call simulator, sim-planted, tests/sim/gate/planted_presets.c $(filter-out %/presets.c,$(wildcard tests/sim/programs/*.c)))
release-tests check-sim: $(B)/sim-planted

# PRESET:SEEDS that `make check` runs with sanitizers. A seed of `link` or `all` can take a minute with them, so the gate has those.
SIM_PRESETS := logs:2 groups:1 transactions:1 shares:1 tiers:1 mistakes:4 undeletes:1 flushes:1 store:2 raft:10 tables:1 hold:1
SIM_RUN_RELEASE := $(foreach preset,$(SIM_PRESETS),'build/release/sim $(firstword $(subst :, ,$(preset)))') \
                   'build/release/sim link' 'build/release/sim all --seed 1 --runs 40' 'tests/sim/gate/test_search.py build/release/'
SIM_RUN_ASAN = $(foreach preset,$(SIM_PRESETS),'build/asan/sim $(subst :, --seed 1 --runs ,$(preset))')
check-sim: sim
	tests/run.py $(subst build/release/,$(B)/,$(SIM_RUN_RELEASE))
.PHONY: sim check-sim

# The gate. Most of its seeds run without sanitizers, which is four times as fast, in builds that have all invariants. The ranges among
# them count the lines that they reach. The tests of tests/node run beside them, since they reach marks that random faults do not.
LONG_SIM_TIMES := 1
gate_seeds = $(shell tests/sim/gate/seeds.py gate $1 $(LONG_SIM_TIMES))
SIM_MARKS := build/sim-marks
GATE_NODE_TESTS = $(patsubst $(B)/%,build/mutants/%,$(filter $(B)/tests/node/%,$(UNIT)))
LONG_sim = $(call after,MODE=asan sim unit) SIM_MARKS=$(SIM_MARKS) $(call gate_seeds,build/asan/sim) $(call IN_ASAN,$(UNIT_SLOW)) \
             TEST_SHARDS=3 $(call IN_ASAN,$(UNIT_SHARDED)) \
           $(call after,MODE=cov sim) tests/sim/coverage.py SIM_MARKS=$(SIM_MARKS) $(call gate_seeds,build/cov/sim) \
           $(ON_MUTANTS) 'tests/sim/gate/seeds.py check' 'tests/sim/marks.py $(SIM_MARKS)' \
             SIM_MARKS=$(SIM_MARKS) $(call gate_seeds,build/mutants/sim) $(GATE_NODE_TESTS)
# `make long-failed` keeps what the programs that passed have counted.
long long-sim: long-forget-counts
long-forget-counts:
	@rm -f $(SIM_MARKS) $$(find build/cov -name '*.gcda' 2>/dev/null)
.PHONY: long-forget-counts

MINUTES ?= 10
SIM_SEEDS := tests/sim/gate/seeds.txt
sim-search: ## fresh seeds on all cores, and keep those that fail (MINUTES=10; SIM='PRESET --with FEATURE,...')
	@[[ '$(MINUTES)' =~ ^[1-9][0-9]*$$ ]] || { echo 'MINUTES takes a whole number above 0' >&2; exit 2; }
	@$(MAKE_MUTANTS) sim
	@changes=$$(git status --porcelain -- ':!$(SIM_SEEDS)' 2>/dev/null); \
	  MUTANT= exec build/mutants/sim $(SIM) --search $$(($(MINUTES) * 60)) --keep $(SIM_SEEDS) \
	    --commit "$(or $(COMMIT),an unknown commit)$${changes:+ with uncommitted changes}"
.PHONY: sim-search

LONG_model = $(ON_RELEASE) $(patsubst %,'tests/sim/model/check.py %',$(shell tests/sim/model/check.py --list))

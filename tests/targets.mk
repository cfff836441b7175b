# `make check` and `make long`. The other *.mk files fill their lists with programs as tests/run.py takes them:
#
#   CHECK_NEEDS, ASAN_NEEDS    what scripts call: tools of the release build, and programs with sanitizers
#   CHECK_RUN                  scripts of `make check` that need only the release build
#   CHECK_RUN_ASAN             scripts of `make check` whose nodes have sanitizers
#   CHECK_C                    programs in $(B), which are built with sanitizers
#   SYSTEM_RUN, DEPLOY_RUN ... scripts of the groups of `make long` below

# Not $(MAKE) in the recipe itself: `make -n` would run the tests. Such a make cannot reach its parent's job slots, so it must not hear of
# them. The variables of the command line still reach it through the environment.
BUILD = env -u MAKEFLAGS $(MAKE) --no-print-directory
IN_ASAN = $(subst $(B)/,build/asan/,$1)
UNIT_QUICK := $(filter-out $(UNIT_SLOW),$(UNIT))
# $(call PREPARE,SET): installs that set of packages, and makes the release build.
PREPARE = deploy/deps.sh $1 && $(BUILD) MODE=release release-build
# $(call after,GOALS): the programs that follow wait for this build, which runs beside other tests.
after = --after '$(MAKE) --no-print-directory $1'
ON_RELEASE = $(call after,MODE=release release-build)
ON_ASAN = $(call after,MODE=asan asan-servers) SKIFF_BUILD=asan
release-build: all $(CHECK_NEEDS)
asan-servers: $(B)/skiff $(ASAN_NEEDS)
release-tests: sim $(UNIT_SLOW)
check-build: $(UNIT_QUICK) $(CHECK_C) $(B)/sim

# A process for each test of libcheck would triple their time: each would end with a search for leaks.
check test: export CK_FORK := no
# The default of 256 MB makes each program touch that much fresh memory before it reuses any. Recording 30 frames for each
# allocation is slow, too; a program that is run by hand records them.
check test: export ASAN_OPTIONS ?= quarantine_size_mb=32:malloc_context_size=5
check: ## install what is missing, build, and run the tests
	@$(call PREPARE,tests)
	@tests/run.py $(CHECK_RUN) $(ON_ASAN) $(CHECK_RUN_ASAN) \
	  $(call after,MODE=asan check-build) $(call IN_ASAN,$(UNIT_QUICK) $(CHECK_C)) $(SIM_RUN_ASAN) \
	  $(call after,MODE=release release-tests) $(SIM_RUN_RELEASE) $(subst $(B)/,build/release/,$(UNIT_SLOW))

test: ## run the tests of the folders with changes, or of DIR=broker/storage/log
	@SCRIPTS="$(CHECK_RUN) $(SYSTEM_RUN) $(LINT_RUN)" ASAN_SCRIPTS="$(CHECK_RUN_ASAN) $(SYSTEM_RUN_ASAN)" \
	  C_PROGRAMS="$(UNIT_QUICK) $(CHECK_C)" SLOW_PROGRAMS="$(UNIT_SLOW)" env -u MAKEFLAGS tests/support/folder.sh $(DIR)

# ---- the long tests ------------------------------------------------------------------------------------------------------------------
# Each group is LONG_NAME: builds, and the programs that need them. Builds run in the order in which these groups first name them.
# Two cores have eight slots for scripts.
LONG_GROUPS := system deploy containers upgrade static threads soak compat clients model costs sim mutants

LONG_system = $(ON_RELEASE) $(SYSTEM_RUN) TEST_SLOTS=8 $(DEMANDING_RUN) $(ON_ASAN) $(SYSTEM_RUN_ASAN)

# One build serves these groups, because a second one would write the packages again while tests read them.
ON_PACKAGES = $(call after,MODE=release deb dist image released-build $(DEPLOY_NEEDS))
LONG_deploy = $(ON_PACKAGES) $(DEPLOY_RUN)
LONG_containers = $(ON_PACKAGES) TEST_SLOTS=4 $(CONTAINERS_RUN) $(ON_PACKAGES) TEST_SLOTS=8 $(KUBERNETES_RUN)
LONG_costs = $(ON_PACKAGES) SKIFF_SERVER=$(PACKAGED) tests/bench/instructions.py
LONG_upgrade = $(ON_PACKAGES) $(UPGRADE_RUN) TEST_SLOTS=4 $(BUSY_UPGRADE_RUN)

LONG_static = $(call after,MODE=release static packages) TEST_SLOTS=2 $(STATIC_RUN)

threads-build: $(B)/skiff $(UNIT)
ON_TSAN = $(call after,MODE=tsan threads-build)
LONG_threads = $(ON_TSAN) $(UNIT_WITH_THREADS:%.c=build/tsan/%) $(THREADS_RUN)

LONG_soak = $(ON_TSAN) TEST_SLOTS=2 $(SOAK_RUN)

WITH_KAFKA = $(ON_RELEASE) TEST_SLOTS=2
LONG_compat = $(ON_RELEASE) TEST_SLOTS=8 $(ORACLE_RUN) $(WITH_KAFKA) $(COMPAT_RUN)
LONG_clients = $(ON_RELEASE) TEST_SLOTS=4 $(SUITES_RUN) $(WITH_KAFKA) $(CLIENTS_RUN)

LONG_OUTPUT := build/long
# $(call RUN_LONG,GROUPS,OPTIONS)
RUN_LONG = $(call PREPARE,long) && tests/run.py --name long -t 3600 -o $(LONG_OUTPUT) $2 $(foreach group,$1,$(LONG_$(group)))
LONG_GOALS := long long-failed $(LONG_GROUPS:%=long-%)
$(LONG_GOALS) soak: export PATH := $(PATH):$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/skiff/servers/bin
$(LONG_GOALS): export KAFKA_SHORT_LIVED := 1
long: ## run all long tests, and list the programs that failed
	@$(call RUN_LONG,$(LONG_GROUPS))
long-failed: ## run those programs again
	@$(call RUN_LONG,$(LONG_GROUPS),--only-failed)
$(LONG_GROUPS:%=long-%): long-%:
	@$(call RUN_LONG,$*)

.PHONY: check test release-build release-tests asan-servers check-build threads-build $(LONG_GOALS)

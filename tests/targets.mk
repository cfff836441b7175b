# `make check` and the long targets. The other *.mk files fill their lists with programs as tests/run.py takes them:
#
#   CHECK_NEEDS      tools of the release build that scripts call
#   CHECK_RUN        scripts that need only the release build
#   CHECK_RUN_ASAN   scripts that run build/asan/skiff, or what ASAN_NEEDS names
#   CHECK_C          programs in $(B), which are built with sanitizers
#   DEPLOY_RUN, COMPAT_RUN, CLIENTS_RUN    scripts of test-deploy, compat and compat-clients
#   DEPLOY_RUN_ALONE                       a script of test-deploy that needs a quiet machine
#   CONTAINERS_RUN                         scripts of test-containers, which find the image in build/dist
#   STATIC_RUN                             scripts of test-static, which find build/static-{amd64,arm64}/skiff
#   UPGRADE_RUN, SCALE_RUN                 scripts of test-upgrade and test-scale
#   DEPLOY_RUN_RELEASED                    scripts of test-deploy that run the last release

# Not $(MAKE) in the recipe itself: `make -n` would run the tests.
BUILD = $(MAKE) --no-print-directory -j$(shell nproc)
IN_ASAN = $(subst $(B)/,build/asan/,$1)
UNIT_QUICK := $(filter-out $(UNIT_SLOW),$(UNIT))
# $(call PREPARE,SET): installs that set of packages, and makes the release build.
PREPARE = deploy/deps.sh $1 && $(BUILD) MODE=release release-build
release-build: all $(CHECK_NEEDS)
asan-servers: $(B)/skiff $(ASAN_NEEDS)
release-tests: sim check-purity $(UNIT_SLOW)
check-build: $(UNIT_QUICK) $(CHECK_C) $(B)/sim

# A process for each test of libcheck would triple their time: each would end with a search for leaks.
check test: export CK_FORK := no
# The default of 256 MB makes each program touch that much fresh memory before it reuses any. Recording 30 frames for each
# allocation is slow, too; a program that is run by hand records them.
check test: export ASAN_OPTIONS ?= quarantine_size_mb=32:malloc_context_size=5
check: ## install what is missing, build, run the tests: 20 to 35 minutes on two cores
	@$(call PREPARE,tests)
	@rm -f build/asan/skiff # scripts prefer it, and the first ones run before it is built again
	@STORE_TOOLS=build/asan tests/run.py $(CHECK_RUN) \
	  --after '$(BUILD) MODE=asan asan-servers' $(CHECK_RUN_ASAN) \
	  --after '$(BUILD) MODE=release release-tests' $(SIM_RUN_RELEASE) $(subst $(B)/,build/release/,$(UNIT_SLOW)) \
	  --after '$(BUILD) MODE=asan check-build' $(call IN_ASAN,$(UNIT_QUICK) $(CHECK_C)) $(SIM_RUN_ASAN)

test: ## run the tests of the folders with changes, or of DIR=broker/storage/log
	@SCRIPTS="$(CHECK_RUN)" ASAN_SCRIPTS="$(CHECK_RUN_ASAN)" C_PROGRAMS="$(UNIT_QUICK) $(CHECK_C)" \
	  SLOW_PROGRAMS="$(UNIT_SLOW)" tests/support/folder.sh $(DIR)

# The simulator has one thread, so the thread sanitizer can find nothing in tests/node.
THREADED := $(patsubst $(B)/%,build/tsan/%,$(filter $(B)/tests/unit/%,$(UNIT)))
threads-build: $(B)/skiff $(filter $(B)/tests/unit/%,$(UNIT))
long-analysis: ## long: lint, the thread sanitizer, counts of instructions, fuzzing
	@$(call PREPARE,long)
	@tests/run.py --name $@ -t 7200 $(LINT_RUN) \
	  --after '$(BUILD) MODE=asan asan-servers' $(ANALYSIS_RUN_ASAN) \
	  --after '$(BUILD) MODE=tsan threads-build' $(THREADED) 'SKIFF_BUILD=tsan tests/system/server/shards.sh' \
	    'SKIFF_BUILD=tsan tests/system/console/sign_on.py' 'SKIFF_BUILD=tsan tests/system/console/acting.py' \
	  --after '$(BUILD) MODE=release lint' tests/bench/instructions.py \
	  --after '$(BUILD) MODE=release $(PACKAGED)' '$(MEASURED) tests/bench/instructions.py' \
	  $(FUZZ_RUN)

test-deploy: ## long: playbooks on hosts that it boots (root), packages, the runbook, long scenarios on real nodes
	@$(call PREPARE,long) deb dist image $(DEPLOY_NEEDS)
	@tests/run.py --name $@ -t 7200 $(DEPLOY_RUN_ALONE)
	@tests/run.py --name $@ -t 14400 $(DEPLOY_RUN) \
	  --after '$(BUILD) MODE=release released-build' $(DEPLOY_RUN_RELEASED)

test-upgrade: ## long: a secured cluster of the last release is upgraded, and that release's scripts run on this program
	@$(call PREPARE,long)
	@tests/run.py --name $@ -t 3600 --scripts-per-core 2 $(UPGRADE_RUN)

test-scale: ## long: thirty nodes with 3,000 partitions: kills, a drained rack, a rolling restart
	@$(call PREPARE,tests)
	@tests/run.py --name $@ -t 10800 $(SCALE_RUN)

test-containers: ## long: the image in Docker, the chart on Kubernetes (root, micromamba)
	@$(call PREPARE,long) image
	@tests/run.py --name $@ -t 3600 --scripts-per-core 1 $(CONTAINERS_RUN)

test-static: ## long: the static program in bare roots and with all clients, its packages, and the build for macOS (root)
	@$(call PREPARE,long) static packages
	@tests/run.py --name $@ -t 7200 --scripts-per-core 2 $(STATIC_RUN)

# Kafka's nodes live for seconds here, so the optimizing compiler of their JVMs would only take CPU time from the tests.
compat compat-clients: export KAFKA_NODE_OPTS := -XX:TieredStopAtLevel=1
compat: ## long: Kafka's own tools and tests, the same requests to both, migration (Java and Maven)
	@$(call PREPARE,long)
	@tests/run.py --name $@ -t 7200 --scripts-per-core 2 $(COMPAT_RUN)
SEQUENCES ?= 10000
# Programs of at least 3,000 sequences each: `make long` can pause between them, and each still has to reach every version.
ORACLE_RUN = $(shell awk -v all=$(SEQUENCES) 'BEGIN { for (left = all < 3000 ? 1 : int(all / 3000); left; left--) { \
  count = int((all - done) / left); printf "\"tests/compat/oracle/sequences.sh --seed %d --count %d\" ", done + 1, count; done += count } }')
oracle: ## long: random sequences of requests to Skiff and Kafka (SEQUENCES=10000; Java and Maven)
	@$(call PREPARE,long)
	@tests/run.py --name $@ -t 7200 $(ORACLE_RUN) 'tests/compat/oracle/sequences.sh --slow-flush --count 1200 --jobs 30'
compat-clients: ## long: all clients on Skiff, three on Kafka too (CLIENTS=NAME,...: these on both)
	@$(call PREPARE,long)
	@tests/run.py --name $@ -t 7200 --scripts-per-core 2 $(CLIENTS_RUN)
SUITES ?= franz-go sarama kafka-go aiokafka kafka-python kafkajs
compat-suites: ## long: the own test-suites of six clients (SUITES='NAME ...': only these)
	@$(call PREPARE,long)
	@tests/run.py --name $@ -t 3600 --scripts-per-core 1 $(foreach suite,$(SUITES),'tests/compat/suites/run.sh $(suite)')
compat-all:
	@$(MAKE_COMMAND) --no-print-directory --keep-going CLIENTS='$(ALL_CLIENTS)' compat compat-clients
test-readme: ## long: the commands of the README in a fresh clone
	@$(call PREPARE,tests)
	@tests/run.py --name $@ -t 3600 tests/system/install/readme.sh

long: ## 40 minutes of the long target that has waited longest, in a copy of the commit (TARGETS='NAME ...': of these)
	@tests/long.py part $(TARGETS)
nightly: ## all long targets to their end, in copies of the commit (TARGETS='NAME ...': only these)
	@tests/long.py whole $(TARGETS)
long-status: ## say which long targets have not passed on this commit
	@tests/long.py check
long-list:
	@printf '%s\n' $(LONG_TARGETS)

.PHONY: long-status long-list test release-build release-tests asan-servers check-build threads-build $(INSTALLING_GOALS)

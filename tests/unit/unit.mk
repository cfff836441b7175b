# Tests in C. Those of tests/unit need the code alone, those of tests/node the simulator, whose virtual hosts have a disk and a network.
# The thread sanitizer gets only those that start threads.
UNIT_WITH_THREADS := $(sort $(shell grep -rlE --include='test_*.c' 'io_create|pthread_create' tests/unit))
UNIT_SOURCES := $(if $(filter tsan,$(MODE)),$(UNIT_WITH_THREADS),$(sort $(shell find tests/unit tests/node -name 'test_*.c')))
UNIT := $(UNIT_SOURCES:%.c=$(B)/%)
named = $(filter $(addprefix %/test_,$1),$(UNIT))
# These try every crash point or every field, or run whole clusters for long, which takes eight times as long with sanitizers. `make check`
# runs them in the release build, and `make long-sim` with sanitizers.
UNIT_SLOW := $(call named,disk_move group_snapshot journal_crash log_clean log_recovery log_torn log_txn request_limits upgrade \
               failover leader_acks rollback set_aside tier_losses)
# `make long-sim` runs these a second time, on nodes with three shards. The others look into the files or the timing of one.
UNIT_SHARDED := $(call named,cluster_admin controller_death cut_off demotion error_versions full_disk group_coordinator handlers log_admin \
                  produce_records produce_refusal produce_txn refusal request_limits schema_check settings_told tiers txn_coordinator waiting_requests)

# Its system calls answer as some kernels and signals make them.
LINK_test_io_system := $(call wrap,clock_gettime fallocate ftruncate preadv2 pwritev mincore fdatasync getaddrinfo)
# It switches the generated code off, to compare it with the interpreter.
LINK_test_codec_hot := $(call wrap,hot_codec_of)
# It plays the logs of both clusters.
LINK_test_link_compare := $(call wrap,link_cluster_fetch)
# Its crashes take the process's memory, too.
LINK_test_raft_store := $(SIM_WRAP)

# All other tests of tests/unit are links to one program (tests/support/suite_main.h), and so are those of tests/node.
UNIT_APART := $(UNIT_SLOW) $(foreach test,$(UNIT),$(if $(LINK_$(notdir $(test))),$(test)))
sharing = $(filter $(B)/tests/$1/%,$(filter-out $(UNIT_APART),$(UNIT)))
suite = $(call program, $1, $(2:$(B)/%=%.c) tests/support/suite_main.c tests/support/codec_text.c, \
          $(if $(filter tests/node/%,$1),$(SIM_ARCHIVES)) $(ARCHIVES), $(LINK_$(notdir $1)) $(CHECK_LIBS))
$(foreach test,$(UNIT_APART),$(call suite,$(test:$(B)/%=%),$(test)))
$(foreach kind,unit node,$(call suite,tests/$(kind)/all,$(call sharing,$(kind))))
$(call sharing,unit): $(B)/tests/unit/all
$(call sharing,node): $(B)/tests/node/all
$(filter-out $(UNIT_APART),$(UNIT)):
	$(Q)ln -sfr $< $@
# Optimizing their files would take longer than it saves.
$(UNIT:=.o): private CFLAGS_ALL += -O0 -U_FORTIFY_SOURCE $(BY_CALLS) -DSUITE_SHARES_PROGRAM

SCENARIO := tests/unit/controller/raft/scenario_raft
GOLDEN := tests/unit/proto/golden/check_golden
$(call program, $(SCENARIO), $(SCENARIO).c tests/unit/controller/raft/raft_stage.c, $(call archives,controller/raft))
$(call program, $(GOLDEN), $(GOLDEN).c, $(call archives,proto/records))
CHECK_C += $(B)/$(SCENARIO) $(B)/$(GOLDEN)

unit check-unit: $(UNIT)
check-scenario: $(B)/$(SCENARIO)
check-golden: $(B)/$(GOLDEN)
check-unit check-scenario check-golden:
	tests/run.py $^
# Writes the committed bytes again, with Apache Kafka's own classes (Java and Maven).
golden:
	source tests/compat/kafka-env.sh && missing=$$(kafka_missing) && [ -z "$$missing" ] || { echo "$$missing"; exit 1; }; \
	  java -cp "$$kafka_dir/libs/*" $(dir $(GOLDEN))Golden.java $(dir $(GOLDEN))messages.gz
.PHONY: unit check-unit check-scenario check-golden golden

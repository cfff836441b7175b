# Tests with real processes. Every executable script in a folder here is a test of `make check`, unless a list below names it.
SYSTEM_PROGRAMS := $(sort $(shell find tests/system -maxdepth 2 '(' -name '*.sh' -o -name '*.py' ')' -perm -u+x))
system = $(foreach name,$1,$(or $(filter $(SYSTEM_PROGRAMS),$(sort $(wildcard $(addprefix tests/system/$(name),.sh .py)))), \
           $(error tests/system/$(name) is no executable script)))
stores = $(call system,$(addprefix store/,$1))
NO_TESTS := $(call system,ansible/hosts disks/faulty_node log/real_power_cuts released/build released/make_data released/make_site \
              runbook/installed released/scripts soak/soak link/life tier/any_s3 nodes/ask runbook/queries soak/samples store/faulty_s3 \
              tables/python console/screenshot)
SYSTEM_TESTS := $(filter-out $(NO_TESTS),$(SYSTEM_PROGRAMS))

CHECK_RUN_ASAN += $(call system,server/* $(addprefix registry/,three_nodes one_node logins checked_topics)) $(call stores,stores store_credentials) \
                  $(call system,$(addprefix security/,tls jks sasl kerberos issuers acls rights tool_apis passwords ports implied_listener))
CHECK_RUN_ASAN += $(call system,faults/faults process/nodes console/logins)
DEPLOY_RUN += $(call system,console/console console/records)
COMPAT_RUN += $(call system,faults/real_clients)
DEPLOY_RUN += $(call system,ansible/example ansible/roles ansible/secure backup/disturbed backup/compacted nodes/remove_voters \
                nodes/replace security/kernel_tls tier/owner tier/restore_s3 tier/live_copy \
                $(addprefix install/,package testcontainers fresh_clone arm64)) $(call stores,stores_long other_stores)
DEPLOY_RUN_RELEASED += $(call system,ansible/cluster runbook/jobs runbook/alerts)
DEPLOY_RUN += $(call system,verify/chaos verify/coordinator_outage verify/memory verify/mistakes verify/stalled_clients \
                verify/rewound_pipeline)
COMPAT_RUN += $(call system,verify/kafka registry/confluent security/keycloak security/clients \
                $(addprefix migrate/,with_kafka kafka_4_4 dynamic_quorum streams_group from_zookeeper))
CHECK_RUN_ASAN += $(call system,cli/records cli/reading cli/apply cli/reports cli/answers cli/same_facts)
CHECK_RUN_ASAN += $(call system,link/standby link/stuck link/ending link/gaps link/logins link/selection link/advice link/msk \
                    link/wrong_broker link/stale_names link/rebuilt)
CHECK_RUN_ASAN += $(call system,tables/life tables/failover)
DEPLOY_RUN += $(call system,link/verified link/tiered tables/unclean)
COMPAT_RUN += $(call system,link/from_kafka link/oldest_kafka link/moved_groups) \
              $(patsubst %,'KAFKA_RELEASE=% tests/system/link/from_kafka.py',2.8.2 3.9.2)
CONTAINERS_RUN += $(call system,$(addprefix containers/,drop_in volumes first_try scanner confined limits examples dockerfile))
CONTAINERS_RUN += $(filter-out %/rendering.sh %/hooks.sh,$(filter tests/system/kubernetes/%,$(SYSTEM_TESTS)))
STATIC_RUN += $(call system,static/*) $(filter-out %/wheel.sh,$(filter tests/system/packages/%,$(SYSTEM_TESTS)))
UPGRADE_RUN += $(call system,released/site_upgrade released/lower_level released/mixed_roles released/chart_values)
SCALE_RUN += $(call system,scale/thirty_nodes)
LISTED := $(CHECK_RUN_ASAN) $(STATIC_RUN) $(DEPLOY_RUN) $(DEPLOY_RUN_RELEASED) $(COMPAT_RUN) $(CONTAINERS_RUN) \
          $(UPGRADE_RUN) $(SCALE_RUN)
CHECK_RUN += $(filter-out $(LISTED) %/costs.py %/transactions_cut_off.sh,$(SYSTEM_TESTS))

# With arguments, at their full length, or as root.
CHECK_RUN += 'tests/system/security/costs.py Metadata OffsetFetch InitProducerId ShareFetch RenewDelegationToken DeleteTopics /cluster /groups' \
             'tests/system/security/costs.py Batches'
DEPLOY_RUN += 'tests/system/security/costs.py --all'
DEPLOY_RUN += 'AMNESIA_ROUNDS=50 tests/system/replication/amnesia.sh' \
              'LIMITS_FRAME_BYTES=1000000 tests/system/handlers/request_limits.sh' 'BUDGET_ROUNDS=10 tests/system/net/request_budget.sh' \
              'CUT_OFF_ROUNDS=10 tests/system/replication/cut_off.sh' tests/system/disks/file_systems.sh \
              'CUT_OFF_ROUNDS=10 tests/system/transactions/transactions_cut_off.sh'
CHECK_RUN += 'tests/system/console/records.py three_bad with_markup few_rights no_script'
DEPLOY_RUN += 'RECORDS=1000000 tests/system/console/records.py three_bad'
DEPLOY_RUN += 'tests/system/cli/find_and_send.py 1000000' $(call system,cli/share_state cli/list_gaps)
DEPLOY_RUN += 'tests/system/replication/demotion.py --broker'
COMPAT_RUN += 'tests/system/cli/tool_inputs.py --kafka' 'KAFKA_RELEASE=3.9.2 tests/system/migrate/with_kafka.sh'
COMPAT_RUN += 'tests/system/migrate/link_ending.py --kafka' $(call system,cli/on_kafka)
COMPAT_RUN += 'tests/system/security/rights.py --kafka' 'tests/system/security/jks.py --kafka' 'tests/system/security/kerberos.py --kafka'
# These reach each library of the static program.
STATIC_RUN += $(patsubst %,'$(ON_STATIC) %',$(call system,$(addprefix security/,tls jks sasl issuers) registry/one_node \
                console/routes cli/records cli/apply verify/verdict process/supervised tier/restore_s3))
SYSTEM_RUN_ASAN += $(call system,security/transition cli/send_again)
THREADS_RUN += SKIFF_BUILD=tsan $(call system,server/shards console/sign_on console/acting)

# The tests of the last release that use its commands, routes and fixtures, and the examples of its manual, on today's program.
of_release = $(patsubst %,'tests/system/released/scripts.sh tests/system/%.sh',$1)
UPGRADE_RUN += $(call of_release,$(addprefix cli/,apply grammar move records reports tool_inputs topic_apply) \
                 cli/undelete cli/verbs dashboard/routes http/http http/in_sync registry/logins registry/checked_topics link/selection \
                 $(addprefix process/,check_config nodes supervised) backup/round_trip faults/faults \
                 nodes/add_and_drain verify/verdict)
UPGRADE_RUN += 'tests/system/released/scripts.sh tests/compat/tutorial/fast.sh'
STATIC_RUN += $(call of_release,$(addprefix packages/,python node java))

$(foreach name,disks/produce_once net/bad_input,$(call tool, tests/system/$(name).c, $(WIRE)))
$(foreach name,handlers/request_limits net/hostile,$(call tool, tests/system/$(name).c, $(WIRE) $(ARCHIVES)))
$(foreach name,contract call,$(call program, store-$(name), tests/system/store/store_$(name).c, $(call archives,common/io), $(CHECK_LIBS)))
STORE_PROGRAMS := $(B)/store-contract $(B)/store-call
ASAN_NEEDS += $(STORE_PROGRAMS)
DEPLOY_NEEDS += $(STORE_PROGRAMS)
# Preloaded into nodes whose disks fail on demand, or whose turns are measured.
CHECK_NEEDS += $(B)/disk-fault.so $(B)/turn-meter.so
$(B)/disk-fault.so: tests/system/disks/disk_fault.c
$(B)/turn-meter.so: tests/system/security/turn_meter.c
$(B)/disk-fault.so $(B)/turn-meter.so:
	$(BEGIN_CC)
	$(Q)$(CC) -std=c23 -O2 -g $(WARN) -D_GNU_SOURCE -fPIC -shared -fvisibility=hidden -o $@ $(filter %.c,$^) -ldl
released-build:
	@tests/system/released/build.sh

SOAK_RUN += 'tests/system/soak/soak.sh --minutes 10 --interval 20' 'tests/system/link/life.py 3'
soak: ## search for two hours with faults on real nodes (root; SOAK='--minutes 120 --seed N')
	@$(call PREPARE,tests) && $(BUILD) MODE=tsan build/tsan/skiff
	@tests/system/soak/soak.sh $(SOAK)

SYSTEM_RUN += $(foreach kind,ext4 xfs btrfs,'TEST_SLOTS=2 tests/system/log/real_power_cuts.sh $(kind) 12')

# `make check-backup` runs all tests of that folder, the long ones too.
SYSTEM_TARGETS := $(patsubst tests/system/%/,check-%,$(sort $(dir $(SYSTEM_TESTS))))
check-store: $(STORE_PROGRAMS)
check-kubernetes: image
check-packages: packages
check-released: released-build
check-install: deb dist image
$(SYSTEM_TARGETS): check-%: release-build
	STORE_TOOLS=$(B) tests/run.py -t 3600 $(filter tests/system/$*/%,$(SYSTEM_TESTS))
.PHONY: released-build soak $(SYSTEM_TARGETS)

# Tests with real processes. Every executable script in a folder here is a test of `make check`, unless a list below names it without
# arguments. A script belongs in a long list if it takes more than a few seconds of CPU time, and a cheaper test covers its main path.
SYSTEM_PROGRAMS := $(sort $(shell find tests/system -maxdepth 2 '(' -name '*.sh' -o -name '*.py' ')' -perm -u+x))
system = $(foreach name,$1,$(or $(filter $(SYSTEM_PROGRAMS),$(sort $(wildcard $(addprefix tests/system/$(name),.sh .py)))), \
           $(error tests/system/$(name) is no executable script)))
# $(call in,FOLDER,NAMES)
in = $(call system,$(addprefix $1/,$2))
NO_TESTS := $(call system,ansible/hosts disks/faulty_node log/real_power_cuts released/build released/make_data released/make_site \
              runbook/installed released/scripts soak/soak link/life tier/any_s3 nodes/ask runbook/queries soak/samples store/faulty_s3 \
              tables/python console/screenshot)
SYSTEM_TESTS := $(filter-out $(NO_TESTS),$(SYSTEM_PROGRAMS))

CHECK_RUN_ASAN += $(call in,cli,apply records reports) \
                  $(call in,link,advice ending gaps logins selection standby stuck) \
                  $(call in,registry,checked_topics logins one_node three_nodes) \
                  $(call in,security,acls issuers passwords ports rights sasl tls tool_apis) \
                  $(call in,server,own_address sanitized_nodes) \
                  $(call system,console/logins faults/faults process/nodes store/stores tables/failover)

SYSTEM_RUN_ASAN += $(call in,cli,answers reading same_facts send_again) \
                   $(call in,link,msk rebuilt stale_names wrong_broker) \
                   $(call in,security,implied_listener jks kerberos transition) \
                   $(call system,server/shards store/store_credentials tables/life)

SYSTEM_RUN += $(call in,backup,compacted disturbed) \
              $(call in,cli,list_gaps share_state) \
              $(call in,console,browser console record_routes records) \
              $(call in,disks,device_counts file_systems full_cluster full_node log_dirs) \
              $(call in,link,acls drill switches tiered verdict verified) \
              $(call in,log,idle_rolls retention) \
              $(call in,nodes,add_and_drain remove_voters replace) \
              $(call in,quorum,quorum_changes separate_roles snapshot_catch_up) \
              $(call in,replication,demotion hiccups pause_leader) \
              $(call in,tables,rights unclean) \
              $(call in,tier,live_copy outages owner restore restore_cases restore_s3) \
              $(call in,verify,chaos coordinator_outage memory mistakes rewound_pipeline stalled_clients) \
              $(call system,compaction/cleaner_settings demo/local_cluster doctor/saturated kubernetes/hooks security/pools)
SYSTEM_RUN += 'tests/system/cli/find_and_send.py 1000000' 'tests/system/replication/demotion.py --broker' \
              $(foreach kind,ext4 xfs btrfs,'TEST_SLOTS=2 tests/system/log/real_power_cuts.sh $(kind) 12')
# These run only at their full length.
SYSTEM_RUN += 'tests/system/security/costs.py --all' 'AMNESIA_ROUNDS=50 tests/system/replication/amnesia.sh' \
              'LIMITS_FRAME_BYTES=1000000 tests/system/handlers/request_limits.sh' 'BUDGET_ROUNDS=10 tests/system/net/request_budget.sh' \
              'CUT_OFF_ROUNDS=10 tests/system/replication/cut_off.sh' 'CUT_OFF_ROUNDS=10 tests/system/transactions/transactions_cut_off.sh'
ONLY_FULL_LENGTH := $(call system,security/costs replication/amnesia handlers/request_limits net/request_budget replication/cut_off \
                      transactions/transactions_cut_off)
# Other scripts would take the CPU time that thirty nodes, or an emulated machine, need to keep their timeouts.
DEMANDING_RUN += $(call system,scale/thirty_nodes security/kernel_tls)
SOAK_RUN += 'tests/system/soak/soak.sh --minutes 10 --interval 20' 'tests/system/link/life.py 3'
THREADS_RUN += SKIFF_BUILD=tsan $(call system,server/shards console/sign_on console/acting)

DEPLOY_RUN += $(call in,ansible,example roles secure) \
              $(call in,install,arm64 image package source_archive testcontainers) \
              $(call in,store,other_stores stores_long)
CONTAINERS_RUN += $(call in,containers,confined dockerfile drop_in examples first_try limits scanner volumes)
KUBERNETES_RUN += $(filter-out $(call in,kubernetes,hooks rendering),$(call in,kubernetes,*))

COMPAT_RUN += $(call in,link,from_kafka moved_groups oldest_kafka) \
              $(call in,migrate,dynamic_quorum from_zookeeper kafka_4_4 streams_group with_kafka) \
              $(call in,security,clients keycloak) \
              $(call system,cli/on_kafka faults/real_clients registry/confluent verify/kafka)
COMPAT_RUN += 'KAFKA_RELEASE=2.8.2 tests/system/link/from_kafka.py' \
              'KAFKA_RELEASE=3.9.2 tests/system/migrate/with_kafka.sh' \
              $(patsubst %,'% --kafka',$(call system,cli/tool_inputs migrate/link_ending security/rights security/jks security/kerberos))

STATIC_RUN += $(call in,static,*) $(filter-out $(call in,packages,wheel),$(call in,packages,*))
# These reach each library of the static program.
STATIC_RUN += $(patsubst %,'$(ON_STATIC) %',$(call in,security,tls jks sasl issuers) $(call system,registry/one_node console/routes \
                cli/records cli/apply verify/verdict process/supervised tier/restore_s3))

UPGRADE_RUN += $(call in,released,chart_values lower_level mixed_roles)
# Each of these runs many nodes, and a tool that computes as much as they do.
BUSY_UPGRADE_RUN += $(call system,released/site_upgrade ansible/cluster runbook/alerts runbook/jobs)

# A quoted entry falls into words here, of which none is a bare path. The list of threads repeats tests, and takes none away.
LISTED := $(CHECK_RUN_ASAN) $(SYSTEM_RUN_ASAN) $(SYSTEM_RUN) $(ONLY_FULL_LENGTH) $(DEMANDING_RUN) $(DEPLOY_RUN) $(CONTAINERS_RUN) \
          $(KUBERNETES_RUN) $(COMPAT_RUN) $(STATIC_RUN) $(UPGRADE_RUN) $(BUSY_UPGRADE_RUN)
CHECK_RUN += $(filter-out $(LISTED),$(SYSTEM_TESTS))

# The tests of the last release that use its commands, routes and fixtures, and the examples of its manual, on today's program.
of_release = $(patsubst %,'tests/system/released/scripts.sh tests/system/%.sh',$1)
UPGRADE_RUN += $(call of_release,$(addprefix cli/,apply grammar move records reports tool_inputs topic_apply) \
                 cli/undelete cli/verbs console/routes http/http http/in_sync registry/logins registry/checked_topics link/selection \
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

soak: ## search for two hours with faults on real nodes (root; SOAK='--minutes 120 --seed N')
	@$(call PREPARE,tests) && $(BUILD) MODE=tsan build/tsan/skiff
	@tests/system/soak/soak.sh $(SOAK)

# `make check-backup` runs all tests of that folder, the long ones too.
SYSTEM_TARGETS := $(patsubst tests/system/%/,check-%,$(sort $(dir $(SYSTEM_TESTS))))
check-store: $(STORE_PROGRAMS)
check-kubernetes: image
check-packages: packages
check-released: released-build
check-install: deb dist image
$(SYSTEM_TARGETS): check-%: release-build
	tests/run.py -t 3600 $(filter tests/system/$*/%,$(SYSTEM_TESTS))
.PHONY: released-build soak $(SYSTEM_TARGETS)

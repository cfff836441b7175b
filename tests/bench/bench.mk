# The benchmark beside Apache Kafka: no part of `make check`.
bench_program = $(call program, $1, $(2:%=tests/bench/%.c), $(WIRE) $3, $4)
$(call bench_program, load, load* open_loop members process raw receipts sharers transactor)
$(call bench_program, floor, floor floor_tls open_loop raw ring, , -lssl -lcrypto)
$(call bench_program, floor-small, floor_small raw ring)
$(call bench_program, floor-server, floor_server floor_answers raw, $(call archives,proto))
$(call bench_program, disk-client, disk_client open_loop raw, , -lrdkafka)
$(call bench_program, acl-check, acl_check, $(call archives,controller/metadata))
$(call bench_program, record-checks, record_checks raw process, $(call archives,proto/records))
$(call bench_program, value-cost, value_cost, $(call archives,broker/registry/formats))
DISK_TOOLS := $(addprefix $(B)/,admin disk-client floor-server load slow-disk)
CHECK_NEEDS += $(DISK_TOOLS)

bench-record-checks: all $(B)/record-checks
	tests/bench/record_checks.sh
bench-link: all $(B)/load
	$(MEASURED) tests/bench/link.py
bench-busy-core: all $(B)/disk-fault.so
	tests/bench/busy_core.py
bench-console: all
	tests/bench/console_scan.py
bench-turns: all $(B)/turn-meter.so
	tests/system/security/costs.py --all --turns
bench-request-percentage: all $(B)/limits
	tests/bench/request_percentage.sh
bench-packages: packages
	tests/bench/packages.sh
bench-tables: all
	$(MEASURED) tests/bench/tables.py
bench-security: all $(B)/load $(B)/acl-check
	$(MEASURED) tests/bench/bench.sh --security
bench-tools: all $(DISK_TOOLS) $(B)/disk-fault.so
bench: bench-tools $(B)/acl-check $(B)/floor $(B)/floor-small $(B)/failover-client ## measure beside Apache Kafka in one run (Maven and Java for its column)
	$(MEASURED) tests/bench/bench.sh $(BENCH)
# Benchmarks measure the program that packages have (deploy/optimized.mk), unless SKIFF_SERVER names another.
bench bench-link bench-security bench-tables check-instructions: $(if $(SKIFF_SERVER),,$(PACKAGED))
MEASURED = SKIFF_SERVER=$(abspath $(or $(SKIFF_SERVER),$(PACKAGED)))
check-instructions: all
	$(MEASURED) tests/run.py -t 1800 tests/bench/instructions.py
.PHONY: check-instructions bench bench-tools bench-link bench-packages bench-security bench-tables bench-record-checks \
        bench-busy-core bench-console bench-request-percentage bench-turns

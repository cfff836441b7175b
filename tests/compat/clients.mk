# The client matrix (tests/compat/clients/matrix.sh). Its fast part belongs to `make check`.
CLIENT_LIBRDKAFKA_OBJ := $(patsubst %.c,$(B)/%.o,$(sort $(wildcard tests/compat/clients/librdkafka/*.c)))
$(B)/client-librdkafka: $(CLIENT_LIBRDKAFKA_OBJ) $(B)/libcommon.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ -lrdkafka -pthread

CHECK_NEEDS += $(B)/client-librdkafka
COMPAT_RUN += tests/compat/clients/test_run_limited.sh tests/compat/clients/fast_kcat.sh tests/compat/clients/fast_librdkafka.sh
# The oldest, the newest and the most used one; the long set runs all.
CLIENTS ?= java-2.1,java-4,librdkafka
# Kafka's nodes live for seconds here, so the optimizing compiler of their JVMs would only take CPU time from the tests.
compat: export KAFKA_NODE_OPTS := -XX:TieredStopAtLevel=1
compat: ## Kafka's own programs, the same requests, three clients (CLIENTS=NAME,...; needs Java and Maven)
	@$(MAKE) --no-print-directory MODE=release all $(CHECK_NEEDS)
	COMPAT_CLIENTS=$(CLIENTS) tests/run.py -t 7200 $(COMPAT) $(COMPAT_LOG) $(COMPAT_LONG) tests/compat/clients/matrix.sh; status=$$?; \
	  tests/compat/clients/report.py && exit $$status
compat-all: ## the same with all clients (needs Python, Go, Node, Rust, MariaDB and Terraform, too)
	@$(MAKE) --no-print-directory compat CLIENTS=
NIGHTLY_CLIENTS += compat-all
.PHONY: compat compat-all

# The client matrix (tests/compat/clients/matrix.sh). Its fast part belongs to `make check`.
$(call program, client-librdkafka, tests/compat/clients/librdkafka/*.c, $(B)/common.a, -lrdkafka)
CHECK_NEEDS += $(B)/client-librdkafka
CHECK_RUN += tests/compat/clients/test_run_limited.sh tests/compat/clients/fast_kcat.sh tests/compat/clients/fast_librdkafka.sh

# Each client gets a cluster of Skiff of its own. Those of Apache Kafka take long to start, so clients share them.
comma := ,
ALL_CLIENTS := $(patsubst tests/compat/clients/%/run,%,$(sort $(wildcard tests/compat/clients/*/run)))
CLIENTS := $(ALL_CLIENTS)
CLIENT_LIST := $(subst $(comma), ,$(CLIENTS))
CLIENTS_RUN += $(CLIENT_LIST:%='tests/compat/clients/matrix.sh --system skiff --only %')
# The static program differs only in its libraries. These clients use all codecs and logins.
STATIC_RUN += $(patsubst %,'$(ON_STATIC) COMPAT_RESULTS=build/compat/static tests/compat/clients/matrix.sh --system skiff --only %', \
                franz-go java-4 librdkafka)
# On Kafka, only a change of a client or a case can change a result. So Kafka gets only the clients that CLIENTS=NAME,... names.
ifeq ($(origin CLIENTS),command line)
KAFKA_PARTS := $(if $(word 4,$(CLIENT_LIST)),1/2 2/2,1/1)
CLIENTS_RUN += $(KAFKA_PARTS:%='TEST_LIMIT=7200 tests/compat/clients/matrix.sh --system kafka --only $(subst $() ,$(comma),$(CLIENT_LIST)) --part %')
endif
CLIENTS_RUN += tests/compat/clients/report.py

SUITES := franz-go sarama kafka-go aiokafka kafka-python kafkajs
SUITES_RUN += $(SUITES:%='tests/compat/suites/run.sh %')

tested-clients:
	@$(MAKE) --no-print-directory long-clients CLIENTS='$(ALL_CLIENTS)'
.PHONY: tested-clients

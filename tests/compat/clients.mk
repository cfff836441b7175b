# The client matrix (tests/compat/clients/matrix.sh). Its fast part belongs to `make check`.
$(call program, client-librdkafka, tests/compat/clients/librdkafka/*.c, $(B)/common.a, -lrdkafka)
CHECK_NEEDS += $(B)/client-librdkafka
CHECK_RUN += tests/compat/clients/test_run_limited.sh tests/compat/clients/fast_kcat.sh tests/compat/clients/fast_librdkafka.sh

# Each client gets a cluster of Skiff of its own. Those of Apache Kafka take long to start, so clients share them.
comma := ,
ALL_CLIENTS := $(patsubst tests/compat/clients/%/run,%,$(sort $(wildcard tests/compat/clients/*/run)))
CLIENTS ?= $(ALL_CLIENTS)
CLIENT_LIST := $(subst $(comma), ,$(CLIENTS))
CLIENTS_RUN += $(CLIENT_LIST:%='tests/compat/clients/matrix.sh --system skiff --only %')
STATIC_RUN += $(CLIENT_LIST:%='$(ON_STATIC) COMPAT_RESULTS=build/compat/static tests/compat/clients/matrix.sh --system skiff --only %')
# All clients take more than half an hour on Kafka, where only a change of a client or a case can change a result. So by default Kafka gets
# the oldest, the newest and the most used one, or those that were named.
KAFKA_LIST := $(if $(filter file,$(origin CLIENTS)),java-2.1 java-4 librdkafka,$(CLIENT_LIST))
KAFKA_PARTS := $(if $(word 4,$(KAFKA_LIST)),1/2 2/2,1/1)
CLIENTS_RUN += $(KAFKA_PARTS:%='tests/compat/clients/matrix.sh --system kafka --only $(subst $() ,$(comma),$(KAFKA_LIST)) --part %')
CLIENTS_RUN += tests/compat/clients/report.py

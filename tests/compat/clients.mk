# The client matrix (tests/compat/clients/matrix.sh). Its fast part belongs to `make check`.
CLIENT_LIBRDKAFKA_OBJ := $(patsubst %.c,$(B)/%.o,$(sort $(wildcard tests/compat/clients/librdkafka/*.c)))
$(B)/client-librdkafka: $(CLIENT_LIBRDKAFKA_OBJ) $(B)/libcommon.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $^ -lrdkafka -pthread

CHECK_NEEDS += $(B)/client-librdkafka
CHECK_RUN += tests/compat/clients/test_run_limited.sh tests/compat/clients/fast_kcat.sh tests/compat/clients/fast_librdkafka.sh

# Each client gets a cluster of Skiff of its own. Those of Apache Kafka take long to start, so clients share them.
comma := ,
CLIENTS ?= $(patsubst tests/compat/clients/%/run,%,$(sort $(wildcard tests/compat/clients/*/run)))
CLIENT_LIST := $(subst $(comma), ,$(CLIENTS))
CLIENTS_RUN += $(CLIENT_LIST:%='tests/compat/clients/matrix.sh --system skiff --only %')
CLIENTS_RUN += $(foreach part,$(wordlist 1,$(words $(CLIENT_LIST)),1 2 3),'tests/compat/clients/matrix.sh --system kafka --part $(part)/3')
CLIENTS_RUN += tests/compat/clients/report.py
compat-clients: export COMPAT_CLIENTS := $(subst $() ,$(comma),$(CLIENT_LIST))

# Which values of settings Skiff and Apache Kafka take.
$(B)/config-values: $(B)/tests/compat/config_values.o $(B)/common/config.a $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $< $(filter %.a,$^) $(LIBS)

CHECK_NEEDS += $(B)/config-values
COMPAT_RUN += tests/compat/config_values.sh

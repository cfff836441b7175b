# broker/registry/formats beside the reference implementations of its formats.
$(B)/schema-answers: $(B)/tests/compat/schema_answers.o $(B)/broker/registry/formats.a $(B)/common.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $< $(filter %.a,$^) $(LIBS)

CHECK_NEEDS += $(B)/schema-answers
COMPAT_RUN += tests/compat/schemas/beside.sh

# broker/schemas beside the reference implementations of its formats.
$(B)/schema-answers: $(B)/tests/compat/schema_answers.o $(B)/libschemas.a $(B)/libcommon.a
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $< $(filter %.a,$^) $(LIBS)

CHECK_NEEDS += $(B)/schema-answers
COMPAT_RUN += tests/compat/schemas/beside.sh

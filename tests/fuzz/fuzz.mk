# Every tests/fuzz/fuzz_NAME.c is a libFuzzer harness.  `make check` replays its corpus (tests/fuzz/corpus/NAME) with any
# compiler; `make fuzz` looks for new inputs with clang, FUZZ_SECONDS for each, and keeps them in build/fuzz/corpus/NAME.
FUZZ := $(patsubst tests/fuzz/%.c,%,$(sort $(wildcard tests/fuzz/fuzz_*.c)))
FUZZ_SECONDS ?= 60
ifeq ($(MODE),fuzz)
FUZZ_MAIN :=
FUZZ_LINK := -fsanitize=fuzzer
else
FUZZ_MAIN := $(B)/tests/fuzz/replay.o
CHECK_C += $(FUZZ:%=$(B)/tests/fuzz/%)
endif
$(foreach name,$(FUZZ),$(call program, tests/fuzz/$(name), tests/fuzz/$(name).c tests/fuzz/message.c tests/support/codec_text.c, \
  $(FUZZ_MAIN) $(ARCHIVES), $(FUZZ_LINK)))
$(call program, tests/fuzz/canary, tests/fuzz/canary.c, $(B)/common.a, $(FUZZ_LINK))
$(addprefix $(B)/tests/fuzz/fuzz_,compaction connection log_recovery): $(SIM_ARCHIVES)
$(addprefix $(B)/tests/fuzz/fuzz_schema_,avro json protobuf): $(B)/tests/fuzz/schema_rules.o
$(addprefix $(B)/tests/fuzz/fuzz_value_,avro json protobuf): $(B)/tests/fuzz/value_rules.o
fuzz-programs: $(FUZZ:%=$(B)/tests/fuzz/%) $(B)/tests/fuzz/canary
check-fuzz: $(FUZZ:%=$(B)/tests/fuzz/%)
	tests/run.py $^
fuzz: ## search for inputs that break the decoders (FUZZ_SECONDS=60 for each)
	@tests/run.py --name $@ -t $$(($(FUZZ_SECONDS) + 600)) -o build/fuzz-output $(call after,CC=clang-22 MODE=fuzz fuzz-programs) \
	  'tests/fuzz/fuzz.sh 60 canary' $(FUZZ:fuzz_%='tests/fuzz/fuzz.sh $(FUZZ_SECONDS) %')
.PHONY: fuzz fuzz-programs check-fuzz

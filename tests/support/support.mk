# What tests share: libraries for those in C, and tools for scripts.
CHECK_LIBS := $(shell pkg-config --libs check 2>/dev/null || echo -lcheck -lsubunit -lrt -lm)
wrap = $(foreach function,$1,-Wl,--wrap=$(function))
# The linker gives every allocation to the simulated node that makes it (tests/sim/kernel/memory.c).
SIM_WRAP := $(call wrap,$(addprefix mem_,alloc calloc realloc free strndup strdup) decompressor_create)
SIM_ARCHIVES := $(B)/tests/sim.a $(B)/tests/node/fixture.a
$(B)/tests/sim.a: $(call objects,$(patsubst %,tests/sim/%/*.c,kernel cluster features features/* workloads checkers))
$(B)/tests/node/fixture.a: $(call objects,tests/node/fixture/*.c)

# $(call tool, SOURCE, ARCHIVES, LINKER FLAGS): a program that scripts call. group_watch.c becomes $(B)/group-watch.
tool_name = $(subst _,-,$(basename $(notdir $1)))
tool = $(call program,$(tool_name),$1,$2,$3)$(eval CHECK_NEEDS += $(B)/$(tool_name))
WIRE := $(B)/tests/support/wire.o $(B)/common.a
$(foreach name,group_watch limits probe scrape tear,$(call tool, tests/support/tools/$(name).c, $(WIRE)))
$(foreach name,admin txn_client,$(call tool, tests/support/tools/$(name).c, $(B)/common.a, -lrdkafka))

CHECK_RUN += tests/support/runner/test_runner.sh 'tests/support/folder.sh --verify'

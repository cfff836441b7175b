# The program of packages, images and `make bench`: build/release-optimized/skiff, with link-time and profile-guided optimization.
#
#   PGO=train   builds an instrumented program, and runs deploy/package/train.sh on it for the profile
#   PGO=reuse   takes build/release-profile as it is. No two trainings count the same, so this is how to reproduce a package
#   PGO=off     takes the plain program. This is the default with CROSS, whose program cannot run here, and with another MODE
CAN_TRAIN := $(if $(CROSS),,$(filter release,$(MODE)))
PGO_CHOICE := $(or $(PGO),$(if $(CAN_TRAIN),train,off))
$(if $(filter-out train reuse off,$(PGO_CHOICE))$(word 2,$(PGO_CHOICE)),$(error PGO=$(PGO): give train, reuse or off))
$(if $(CAN_TRAIN)$(filter off,$(PGO_CHOICE)),,$(error PGO=$(PGO) needs MODE=release and no CROSS: give PGO=off))
PACKAGED := $(B)$(if $(filter off,$(PGO_CHOICE)),,-optimized)/skiff
PROFILE_DIR := $(B)-profile

# Both compilers would optimize for size what the training does not reach, or seldom: recovery, say. The last flags of each prevent that.
ifeq ($(CC_IS_CLANG),1)
PROFDATA = $(shell $(CC) -print-prog-name=llvm-profdata)
PGO_PACKAGES := llvm and libclang-rt-dev
PGO_GENERATE := -fprofile-generate=$(abspath $(PROFILE_DIR))
PGO_MERGE = $(PROFDATA) merge --sparse -o $(PROFILE_DIR)/skiff.profdata $(PROFILE_DIR)/*.profraw
PGO_USE := -flto -fprofile-use=$(PROFILE_DIR)/skiff.profdata -mllvm -pgso=false
PGO_LINK := -flto -Wl,-plugin-opt=-pgso=false
else
PGO_PACKAGES := gcc
# gcc names a profile after the object, unless it is given a name that both builds share.
PGO_NAME = -dumpbase $(PROFILE_DIR)/$*
PGO_GENERATE := -fprofile-generate
# A request runs through hundreds of short functions and hardly a loop, so code is better spent on inlining than on unrolling.
PGO_INLINING := --param=max-inline-insns-auto=300 --param=max-inline-insns-single=300 --param=large-stack-frame=4096 \
                --param=inline-unit-growth=20 -fno-unroll-loops -fno-peel-loops -fno-unswitch-loops -fno-split-loops -fno-tracer
PGO_USE := -flto=auto -fprofile-use -fprofile-correction -Werror=missing-profile $(PGO_INLINING) \
           -fprofile-partial-training --param=hot-bb-count-ws-permille=1000
PGO_LINK := $(PGO_USE)
endif

# Folders that are compiled for size stay as the plain build has them.
PGO_FOLDERS := $(foreach f,$(FOLDERS),$(if $(filter small cold,$(TRAITS_$f)),,$f))
PGO_OBJECTS := $(patsubst %.c,%.o,$(filter $(wildcard $(PGO_FOLDERS:=/*.c)),$(SOURCES))) gen/kmsg.o gen/kmsg_hot.o
# The plain build has given the warnings. Here they would depend on the profile.
PGO_CC = $(CC) $(BASE) $(CFLAGS_MODE) -fno-plt $(CFLAGS)
PGO_COMPILE = $(PGO_CC) $(PGO_NAME) -I$(GEN) -c -o $@ \
              $(if $(filter gen/%,$*),-w -Ibuild/inc/proto -I$(GEN)/gen $(GEN)/$*.c,$(call FLAGS_OF,$(*D)) $*.c)
PGO_PROGRAM = $(PGO_CC) -w $(LDFLAGS_MODE) -o $@ $(filter %.o,$^) -Wl,--start-group $(ARCHIVES) -Wl,--end-group $(LIBS)

$(B)-instrumented/tools-found:
	@mkdir -p $(@D)
	@echo 'int main(void) { return 0; }' | $(CC) -flto $(PGO_GENERATE) -x c -o $@ - $(if $(PROFDATA),&& command -v $(PROFDATA) >/dev/null) || \
	  { echo "$(CC) cannot build with a profile and link-time optimization. Install Debian's $(PGO_PACKAGES), or give PGO=off." >&2; exit 1; }

# Each object depends on the plain one, which knows its headers.
$(B)-instrumented/%.o: $(B)/%.o deploy/optimized.mk | $(B)-instrumented/tools-found
	$(BEGIN_CC)
	$(Q)$(PGO_COMPILE) $(PGO_GENERATE) -fprofile-update=atomic
$(B)-instrumented/skiff: $(PGO_OBJECTS:%=$(B)-instrumented/%) $(ARCHIVES)
	$(BEGIN_CC)
	$(Q)$(PGO_PROGRAM) $(PGO_GENERATE)

$(call program, train-client, deploy/package/train_client.c tests/bench/raw.c, $(WIRE) $(call archives,proto/records))
ifeq ($(PGO_CHOICE),reuse)
$(PROFILE_DIR)/complete:
	@echo "PGO=reuse: $(@D) has no profile. Copy that folder from the build that you reproduce, or give PGO=train." >&2; exit 1
else
$(PROFILE_DIR)/complete: $(B)-instrumented/skiff deploy/package/train.sh $(addprefix $(B)/,skiff probe load train-client)
	$(Q)rm -rf $(@D) && deploy/package/train.sh $< $(B)
	$(Q)$(PGO_MERGE)
	@touch $@
endif

$(B)-optimized/%.o: $(B)/%.o $(PROFILE_DIR)/complete
	$(BEGIN_CC)
	$(Q)$(PGO_COMPILE) $(PGO_USE)
$(B)-optimized/skiff: $(PGO_OBJECTS:%=$(B)-optimized/%) $(ARCHIVES)
	$(BEGIN_CC)
	$(Q)$(PGO_PROGRAM) $(PGO_LINK)

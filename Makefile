# Skiff: build, tests, demo.  `make help` lists the targets.
#
# Every layer is one static archive that sees only the folders it may include (build/inc/FOLDER holds links to them), so a
# dependency that points the wrong way does not compile.  Sources are found by folder: a new file needs no line here.

MODE   ?= release
ifeq ($(origin CC),default)
CC     := gcc
endif
# for programs that the build itself runs
BUILD_CC := $(CC)
# make V=1 prints the commands
Q      := $(if $(V),,@)
# Prints the target and makes its folder without a shell, which would be started for each of a thousand objects.
BEGIN_CC = $(if $(V),,$(info $()  CC $@))$(if $(realpath $(@D)),,@mkdir -p $(@D))
B      := build/$(MODE)
GEN    := build/gen
.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SECONDARY:
# Trying make's built-in rules on every source and header would take a second.
MAKEFLAGS += --no-builtin-rules
SHELL  := /bin/bash

# Goals that only build use all cores, unless -j says otherwise. Goals that test run one at a time: tests/run.py fills the cores itself.
# Make 4.3 shows the -j of a parent make only in the environment.
BUILD_GOALS := all analyze unit sim check-build install dist deb image build/%
ifeq ($(filter-out $(BUILD_GOALS),$(MAKECMDGOALS))$(filter -j%,$(MAKEFLAGS) $(shell echo "$$MAKEFLAGS")),)
MAKEFLAGS += -j$(shell nproc)
endif

# CROSS=arm64 or CROSS=amd64 builds for that architecture on the other one, with Debian's libraries from deploy/package/sysroot.sh.
ifneq ($(CROSS),)
TRIPLET_arm64 := aarch64-linux-gnu
TRIPLET_amd64 := x86_64-linux-gnu
TOOL_PREFIX := $(or $(TRIPLET_$(CROSS)),$(error CROSS=$(CROSS): give arm64 or amd64))-
SYSROOT := build/sysroot-$(CROSS)
$(if $(shell command -v $(TOOL_PREFIX)gcc),,$(error $(TOOL_PREFIX)gcc is missing: install crossbuild-essential-$(CROSS)))
$(if $(wildcard $(SYSROOT)/shlibs),,$(error The libraries for $(CROSS) are missing: run deploy/package/sysroot.sh $(CROSS)))
override CC := $(TOOL_PREFIX)gcc --sysroot=$(SYSROOT)
AR     := $(TOOL_PREFIX)ar
B      := $(B)-$(CROSS)
endif

# ---- compilers and flags (docs/STYLE.md) -----------------------------------------------------------------------------
CC_IS_CLANG := $(shell $(CC) --version 2>/dev/null | grep -q clang && echo 1)
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes \
        -Wold-style-definition -Wvla -Wundef -Wformat=2 -Wcast-qual -Wwrite-strings -Wpointer-arith -Wnull-dereference \
        -Wswitch-enum -Wimplicit-fallthrough -Wdouble-promotion -Wframe-larger-than=16384 -Wdate-time
ifneq ($(CC_IS_CLANG),1)
WARN += -Wlogical-op -Wduplicated-cond -Wduplicated-branches -Wcast-align=strict -Wjump-misses-init -Warith-conversion \
        -Wtrampolines -Wstack-usage=16384 -Wimplicit-fallthrough=5
# gcc 11 has neither this flag nor level 3 of _FORTIFY_SOURCE.
INIT_ZERO := $(shell $(CC) -ftrivial-auto-var-init=zero -E - </dev/null >/dev/null 2>&1 && echo -ftrivial-auto-var-init=zero)
# It also takes the size of an array parameter for that of the next one, and warns.
WARN += $(if $(INIT_ZERO),,-Wno-stringop-overflow)
endif
ifeq ($(WERROR),1)
WARN += -Werror
endif
# Only MODE=debug describes variables, since they take a fifth more time to compile. CFLAGS=-g3 adds them to the same code.
DEBUG_INFO := $(if $(filter debug,$(MODE)),-g3,-g1)
BASE   := -std=c17 $(DEBUG_INFO) -fno-omit-frame-pointer -fno-common -fno-strict-aliasing -fvisibility=hidden -pthread
CPU    := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null)))
HARDEN_x86_64  := -fcf-protection=full
HARDEN_aarch64 := -mbranch-protection=standard
HARDEN := -fstack-protector-strong -fstack-clash-protection $(HARDEN_$(CPU)) $(INIT_ZERO) \
          -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=$(if $(CC_IS_CLANG)$(INIT_ZERO),3,2)
LDHARD := -pie -Wl,-z,relro,-z,now,-z,noexecstack
SAN_asan := -fsanitize=address,undefined -fno-sanitize-recover=all
SAN_tsan := -fsanitize=thread
SAN_fuzz := -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
ifeq ($(MODE),release)
# Unwind tables are a tenth of the program. So they go with the debug information, which packages leave out; frame pointers stay.
CFLAGS_MODE := -O2 $(HARDEN) -fPIE -ffunction-sections -fdata-sections -fno-asynchronous-unwind-tables -fno-unwind-tables
LDFLAGS_MODE := $(LDHARD) -Wl,--gc-sections
else ifeq ($(MODE),debug)
CFLAGS_MODE := -O0 -DSKIFF_VERIFY=1
else ifeq ($(MODE),cov)
CFLAGS_MODE := -O0 --coverage -DSKIFF_VERIFY=1
LDFLAGS_MODE := --coverage
else
CFLAGS_MODE := -O1 $(SAN_$(MODE)) -DSKIFF_VERIFY=1
LDFLAGS_MODE := $(SAN_$(MODE))
endif
# Generated and third-party-shaped code is compiled without our warning set.
CFLAGS_ALL = $(BASE) $(CFLAGS_MODE) $(WARN) $(CFLAGS)
CFLAGS_GEN = $(BASE) $(CFLAGS_MODE) -w $(CFLAGS)
LIBS := -luv -lzstd -llz4 -lz -lprotobuf-c -ldl -pthread

# ---- what must be installed --------------------------------------------------------------------------------------------
# Looked for once, before the first file is compiled: one message with everything that is missing, not the first compiler error.
NEEDED_HEADERS := uv.h openssl/ssl.h zstd.h lz4frame.h zlib.h protobuf-c/protobuf-c.h microhttpd.h jansson.h librdkafka/rdkafka.h curl/curl.h pcre2.h
LONG_TARGETS := long-sim mutants long-analysis test-deploy compat compat-clients compat-suites
INSTALLING_GOALS := check nightly compat-all $(LONG_TARGETS)
ifneq ($(filter-out clean help version deps demo $(INSTALLING_GOALS),$(or $(MAKECMDGOALS),all)),)
ifeq ($(wildcard build/tools-found),)
MISSING := $(strip $(foreach t,$(firstword $(CC)) protoc-c,$(if $(shell command -v $(t)),,$(t))) \
  $(if $(shell command -v $(firstword $(CC))),$(foreach h,$(NEEDED_HEADERS),$(shell echo '#include <$(h)>' | $(CC) -DPCRE2_CODE_UNIT_WIDTH=8 -E - >/dev/null 2>&1 || echo '<$(h)>'))))
$(if $(MISSING),$(error Not installed: $(MISSING). 'make deps' installs what Debian and Ubuntu have, and says what to install elsewhere))
$(shell mkdir -p build && touch build/tools-found)
endif
endif

# ---- layers: name, folder, what it may include -----------------------------------------------------------------------
# From the ground up: each includes only folders that come before its own. A folder here is its own files, not those of the folders in it.
LAYERS := common crypto io config proto records auth net raft metadata security cnode compaction log tier replica coordinator transactions share \
          schemas registry settings control partitions groups queues handlers server client command survey dashboard admin rest tools dump console doctor \
          backup process migrate cli
DIR_common      := common
DIR_crypto      := common/crypto
DIR_io          := common/io
DIR_config      := common/config
DIR_proto       := proto
DIR_records     := proto/records
DIR_auth        := proto/auth
DIR_net         := proto/net
DIR_raft        := controller/raft
DIR_metadata    := controller/metadata
DIR_security    := controller/security
DIR_cnode       := controller/node
DIR_compaction  := broker/compaction
DIR_log         := broker/log
DIR_tier        := broker/tier
DIR_replica     := broker/replica
DIR_coordinator := broker/coordinator
DIR_transactions := broker/transactions
DIR_share       := broker/share
DIR_schemas     := broker/schemas
DIR_registry    := broker/registry
DIR_settings    := broker/settings
DIR_control     := broker/control
DIR_partitions  := broker/partitions
DIR_groups      := broker/groups
DIR_queues      := broker/queues
DIR_handlers    := broker/handlers
DIR_server      := broker/server
DIR_client      := broker/client
DIR_command     := broker/command
DIR_survey      := broker/survey
DIR_dashboard   := broker/dashboard
DIR_admin       := broker/admin
DIR_rest        := broker/rest
DIR_tools       := broker/tools
DIR_dump        := broker/dump
DIR_console     := broker/console
DIR_doctor      := broker/doctor
DIR_backup      := broker/backup
DIR_process     := broker/process
DIR_migrate     := broker/migrate
DIR_cli         := broker/cli
SEES_common      :=
SEES_crypto      := common
SEES_io          := common common/crypto
SEES_config      := common
SEES_proto       := common
SEES_records     := common proto
SEES_auth        := common common/crypto common/config
SEES_net         := $(SEES_auth) proto proto/auth
SEES_raft        := common
SEES_metadata    := $(SEES_net)
SEES_security    := $(SEES_net) proto/net controller/metadata
SEES_cnode       := $(SEES_security) controller/raft controller/security
SEES_compaction  := common proto proto/records
SEES_log         := common proto proto/records broker/compaction
SEES_tier        := common proto proto/records broker/log
SEES_replica     := common proto
SEES_coordinator := common proto
SEES_transactions := common proto
SEES_share       := common proto proto/records
SEES_schemas     := common
SEES_registry    := common common/crypto proto proto/records controller/metadata broker/schemas
SEES_settings    := common common/config proto proto/records controller/metadata broker/log
SEES_control     := common common/config proto proto/net controller/metadata proto/records broker/log broker/partitions
SEES_partitions  := $(SEES_control) proto/records broker/log broker/tier broker/settings broker/control
SEES_groups      := $(SEES_partitions) controller/security broker/coordinator broker/transactions broker/partitions
SEES_queues      := $(SEES_groups) broker/groups broker/share
SEES_handlers    := $(SEES_queues) broker/queues common/crypto
SEES_server      := $(SEES_handlers) broker/handlers
SEES_client      := $(SEES_net) common/io proto/net
SEES_command     := $(SEES_net) proto/net broker/client
SEES_survey      := common common/config proto proto/records controller/metadata broker/client broker/command
SEES_dashboard   := $(SEES_command) proto/records controller/metadata broker/command broker/survey
SEES_admin       := $(SEES_net) proto/net controller/raft controller/metadata controller/security controller/node common/io broker/dashboard
SEES_rest        := $(SEES_security) common/io proto/records controller/security broker/registry broker/dashboard broker/admin
SEES_tools       := $(SEES_net) controller/metadata broker/client broker/command broker/survey
SEES_dump        := common proto proto/records broker/log broker/command
SEES_console     := $(SEES_command) common/io proto/records broker/command broker/dump
SEES_doctor      := $(SEES_survey) broker/survey
SEES_backup      := common common/io proto proto/records broker/log broker/tier broker/client
SEES_process     := $(SEES_server) broker/server common/io controller/raft controller/node broker/dashboard broker/admin broker/client broker/rest
SEES_migrate     := $(SEES_cnode) common/io proto/records controller/node broker/log broker/command broker/dump broker/process
SEES_cli         := common common/crypto proto/auth common/io common/config proto proto/net proto/records controller/raft controller/node controller/metadata controller/security broker/log broker/settings broker/handlers broker/client broker/command broker/survey broker/dashboard broker/tools broker/backup broker/process broker/migrate
# Headers that only their own folder sees.
PRIVATE := *_internal.h login.h batch_check.h fill_forecast.h replica_cleaner.h replica_damage.h replica_fetcher.h replica_metrics.h replica_peers.h \
           replica_tier.h
# Layers that may touch the system; the others are linked into the simulator, too.
IMPURE := io dashboard admin rest client command survey tools dump console doctor backup process migrate cli
# Layers that are on no path of a record through a broker. A release has them compiled for size, which keeps the container image below 15 MB.
# With sanitizers they are not optimized: that would take longer than it saves.
COLD := config registry command survey dashboard admin rest tools dump doctor backup process migrate cli
COLD_FLAGS := $(if $(filter release,$(MODE)),-Os,$(if $(filter asan tsan,$(MODE)),-O0))
# Tests spend most of their time in these. Elsewhere gcc's address sanitizer checks by calls, which compile in a third less time.
HOT := common proto records raft log
BY_CALLS := $(if $(filter asan,$(MODE)$(CC_IS_CLANG)),--param=asan-instrumentation-with-call-threshold=0)
# These are on no such path either, but tests run them too long to leave them unoptimized.
SMALL := $(if $(filter release,$(MODE)),cnode schemas settings console client auth control)
FLAGS_OF = $(if $(filter $1,$(COLD) $(SMALL)),$(COLD_FLAGS)) $(if $(filter $1,$(HOT)),,$(BY_CALLS)) $(if $(filter $1,$(IMPURE)),-D_GNU_SOURCE)
PURE := $(filter-out $(IMPURE),$(LAYERS))

SRC = $(sort $(wildcard $(DIR_$(1))/*.c))
OBJ = $(patsubst %.c,$(B)/%.o,$(filter-out proto/kmsgc.c,$(call SRC,$(1))))

# ---- generated sources: build/gen ------------------------------------------------------------------------------------
KMSG := $(sort $(wildcard proto/schema/*.kmsg))
PB   := $(sort $(wildcard proto/*.proto))
PB_H := $(patsubst proto/%.proto,$(GEN)/gen/%.pb-c.h,$(PB))
PB_O := $(patsubst proto/%.proto,$(B)/gen/%.pb-c.o,$(PB))
ifneq ($(KMSG),)
GEN_H += $(GEN)/gen/kmsg.h
GEN_O += $(B)/gen/kmsg.o
endif
GEN_H += $(PB_H)
GEN_O += $(PB_O)

build/kmsgc: proto/kmsgc.c
	$(BEGIN_CC)
	$(Q)$(BUILD_CC) $(BASE) -O1 $(WARN) -o $@ $<
$(GEN)/gen/kmsg.h: build/kmsgc $(KMSG)
	@mkdir -p $(@D)
	$(if $(V),,@echo "  KM $@")
	$(Q)build/kmsgc $(GEN)/gen/kmsg $(KMSG)
$(GEN)/gen/kmsg.c: $(GEN)/gen/kmsg.h ;
$(GEN)/gen/%.pb-c.h: proto/%.proto
	@mkdir -p $(@D)
	$(if $(V),,@echo "  PB $@")
	$(Q)protoc-c -Iproto --c_out=$(@D) $<
$(GEN)/gen/%.pb-c.c: $(GEN)/gen/%.pb-c.h ;
$(B)/gen/%.o: $(GEN)/gen/%.c $(GEN_H) | build/inc/.done
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_GEN) -Ibuild/inc/proto -I$(GEN) -I$(GEN)/gen -MMD -MP -c -o $@ $<

# ---- the version -----------------------------------------------------------------------------------------------------
# A clone asks git for its commit. In a source archive `git archive` has written it into common/commit.txt; git is not asked there, since it
# would answer for a repository around the unpacked folder. The header is written only when its text changes.
RELEASE := 0.2.0
COMMIT  := $(shell $(if $(wildcard .git),git rev-parse HEAD,cat common/commit.txt) 2>/dev/null | grep -oE '^[0-9a-f]{7}')
FULL_VERSION := $(RELEASE)$(if $(COMMIT),+$(COMMIT))
ifeq ($(findstring "$(FULL_VERSION)",$(shell cat $(GEN)/gen/version_text.h 2>/dev/null)),)
.PHONY: $(GEN)/gen/version_text.h
endif
$(GEN)/gen/version_text.h:
	@mkdir -p $(@D)
	@echo '#define SKIFF_VERSION_TEXT "$(FULL_VERSION)"' >$@
$(B)/common/version.o: $(GEN)/gen/version_text.h
version: ## print the version that a build gets
	@echo $(FULL_VERSION)
.PHONY: version

# ---- include views ---------------------------------------------------------------------------------------------------
# Made while this file is read: as a recipe, they would be gone for a moment in which a parallel make looks for the headers behind
# them, finds none, and takes everything that includes them for up to date.
VIEW_OF = $(subst /,.,$(DIR_$(1)))
VIEWS := $(foreach l,$(LAYERS),$(foreach d,$(DIR_$(l)) $(SEES_$(l)),$(call VIEW_OF,$(l)):$(d)))
VIEWED := $(CURDIR) $(VIEWS) $(PRIVATE) $(wildcard $(foreach l,$(LAYERS),$(DIR_$(l))/*.h $(DIR_$(l))/*.def))
ifneq ($(filter-out clean help version,$(or $(MAKECMDGOALS),all)),)
ifneq ($(shell cat build/inc/.done 2>/dev/null),$(strip $(VIEWED)))
$(shell rm -rf build/inc; mkdir -p build/inc/tests; ln -s $(foreach d,common proto controller broker tests,$(CURDIR)/$(d)) build/inc/tests; \
  for view in $(VIEWS); do into=build/inc/$${view/:/\/} from=$(CURDIR)/$${view#*:}; mkdir -p $$into; ln -s $$from/*.h $$into; \
  for list in $$from/*.def; do [ ! -e $$list ] || ln -s $$list $$into; done; \
  dir=$${view#*:}; [ $${view%%:*} = $${dir//\//.} ] || (cd $$into && rm -f $(PRIVATE)); done; echo '$(strip $(VIEWED))' >build/inc/.done)
endif
endif

define LAYER_RULES
$(B)/$(DIR_$(1))/%.o: $(DIR_$(1))/%.c $(GEN_H) | build/inc/.done
	$$(BEGIN_CC)
	$$(Q)$$(CC) $$(CFLAGS_ALL) $(call FLAGS_OF,$(1)) -Ibuild/inc/$(call VIEW_OF,$(1)) -I$(GEN) -MMD -MP -c -o $$@ $$<
$(B)/lib$(1).a: $(call OBJ,$(1)) $(if $(filter proto,$(1)),$(GEN_O))
	@mkdir -p $$(@D)
	@rm -f $$@
	$$(Q)$$(AR) rcs $$@ $$^
endef
$(foreach l,$(LAYERS),$(eval $(call LAYER_RULES,$(l))))
# The assembler embeds these, so the compiler's list of dependencies lacks them.
$(B)/broker/admin/web_files.o: $(wildcard broker/admin/web/*)
ARCHIVES := $(foreach l,$(LAYERS),$(B)/lib$(l).a)
PURE_ARCHIVES := $(foreach l,$(PURE),$(B)/lib$(l).a)
GROUP = -Wl,--start-group $(1) -Wl,--end-group

$(B)/broker/main.o: broker/main.c $(GEN_H) | build/inc/.done
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_ALL) -D_GNU_SOURCE -Ibuild/inc/broker.cli -I$(GEN) -MMD -MP -c -o $@ $<
$(B)/skiff: $(B)/broker/main.o $(ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $< $(call GROUP,$(ARCHIVES)) $(LIBS)

# ---- tests -----------------------------------------------------------------------------------------------------------
$(B)/tests/%.o: tests/%.c $(GEN_H) | build/inc/.done
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_ALL) -D_GNU_SOURCE -Ibuild/inc/tests -I$(GEN) -MMD -MP -c -o $@ $<
SIM_OBJ := $(patsubst %.c,$(B)/%.o,$(filter-out tests/sim/main.c,$(sort $(wildcard tests/sim/*.c))))
$(B)/libsim.a: $(SIM_OBJ)
$(B)/libfixture.a: $(patsubst %.c,$(B)/%.o,$(sort $(wildcard tests/node/fixture/*.c)))
$(B)/libsim.a $(B)/libfixture.a:
	@mkdir -p $(@D)
	@rm -f $@
	$(Q)$(AR) rcs $@ $^
# tests/unit needs the code alone, tests/node the simulator, whose virtual hosts have a disk and a network.
UNIT := $(foreach d,unit node,$(patsubst %.c,$(B)/%,$(sort $(wildcard tests/$(d)/test_*.c))))
CHECK_LIBS := $(shell pkg-config --libs check 2>/dev/null || echo -lcheck -lsubunit -lrt -lm)
# These try every crash point or every field, which takes eight times as long with sanitizers. `make check` runs them in the release
# build, and `make long-sim` with sanitizers.
UNIT_SLOW := $(addprefix $(B)/tests/node/test_,disk_move journal_crash log_clean log_recovery log_torn log_txn request_limits) \
             $(B)/tests/unit/test_group_snapshot
# The other tests of a folder are links to one program (tests/unit/suite_main.h), except those that the linker wraps functions for.
UNIT_APART := $(UNIT_SLOW) $(B)/tests/unit/test_io_system $(B)/tests/node/test_raft_store
UNIT_SHARING = $(filter $(B)/tests/$1/%,$(filter-out $(UNIT_APART),$(UNIT)))
# Optimizing their files would take longer than it saves.
$(UNIT:=.o): private CFLAGS_ALL += -O0 -U_FORTIFY_SOURCE $(BY_CALLS) -DSUITE_SHARES_PROGRAM
$(UNIT_APART): %: %.o
$(B)/tests/unit/all: $(addsuffix .o,$(call UNIT_SHARING,unit))
$(B)/tests/node/all: $(addsuffix .o,$(call UNIT_SHARING,node))
$(B)/tests/node/all $(filter $(B)/tests/node/%,$(UNIT_APART)): $(B)/libsim.a $(B)/libfixture.a
$(B)/tests/unit/all $(B)/tests/node/all $(UNIT_APART): $(B)/tests/unit/suite_main.o $(ARCHIVES)
	$(if $(V),,@echo "  CC $@")
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $(filter %.o,$^) $(call GROUP,$(filter %.a,$^)) $(LIBS) $(CHECK_LIBS)
$(call UNIT_SHARING,unit): $(B)/tests/unit/all
$(call UNIT_SHARING,node): $(B)/tests/node/all
$(filter-out $(UNIT_APART),$(UNIT)):
	$(Q)ln -sf all $@
unit: $(UNIT) ## build the unit tests
check-unit: $(UNIT) ## run the unit tests (MODE=asan|tsan for sanitizers)
	tests/run.py $(UNIT)

# Pieces by folder: tests/*/*.mk and deploy/*.mk add to the lists that tests/targets.mk runs.
-include $(sort $(wildcard tests/*/*.mk deploy/*.mk))
include tests/targets.mk

demo: ## install what is missing, build, run three nodes and kill the leader
	@deploy/deps.sh demo
	@$(MAKE) --no-print-directory demo-run
demo-run: all $(DEMO_NEEDS)
	@deploy/failover-demo.sh
deps: ## install the Debian packages that build and tests need
	@deploy/deps.sh tests

# ---- checks ----------------------------------------------------------------------------------------------------------
check-purity: $(PURE_ARCHIVES) ## no I/O, clock, randomness or thread symbol below the purity line
	tests/tidy/purity.sh '$(foreach l,$(IMPURE),$(DIR_$(l)))' $(PURE_ARCHIVES)
check-headers: $(GEN_H) build/inc/.done ## every header compiles alone
	tests/tidy/headers.sh "$(CC)" "$(BASE) $(WARN)"
format-check: ## clang-format would change nothing
	clang-format --dry-run -Werror $(shell git ls-files '*.c' '*.h')

# deploy/local-cluster.sh asks the nodes through the probe.
all: $(B)/skiff $(B)/probe ## build the skiff binary (MODE=release|debug|asan|tsan|cov)
clean: ## remove build/
	rm -rf build
help: ## list the targets
	@grep -hE '^[a-z][a-z-]*:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  \1\t\2/' | expand -t 18
.PHONY: all clean help unit demo demo-run check-unit check-purity check-headers deps format-check

-include $(shell find $(B) -name '*.d' 2>/dev/null)

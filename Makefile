# Skiff: build, tests, demo.  `make help` lists the targets.
#
# Every folder is one static archive that sees only the folders it may include (build/inc/FOLDER holds links to them), so a
# dependency that points the wrong way does not compile.  Sources are found by folder: a new file needs no line here.

MODE   ?= release
ifeq ($(origin CC),default)
CC     := $(or $(shell deploy/compiler.sh),gcc)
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
# Trying make's built-in rules on every source and header would take a second.
MAKEFLAGS += --no-builtin-rules
SHELL  := /bin/bash

# Make uses all cores, unless -j says otherwise or `clean` would run beside a build. Make 4.3 shows the -j of a parent make only in the
# environment.
ifeq ($(filter clean,$(MAKECMDGOALS))$(filter -j%,$(MAKEFLAGS) $(shell echo "$$MAKEFLAGS")),)
MAKEFLAGS += -j$(shell nproc)
endif

# CROSS=arm64 or CROSS=amd64 builds for that architecture on the other one, with Debian's libraries from deploy/package/sysroot.sh.
ifneq ($(CROSS),)
TRIPLET_arm64 := aarch64-linux-gnu
TRIPLET_amd64 := x86_64-linux-gnu
TOOL_PREFIX := $(or $(TRIPLET_$(CROSS)),$(error CROSS=$(CROSS): give arm64 or amd64))-
SYSROOT := build/sysroot-$(CROSS)
$(if $(shell command -v clang-22 >/dev/null && command -v $(TOOL_PREFIX)ld),,$(error Install clang-22 and crossbuild-essential-$(CROSS)))
$(if $(wildcard $(SYSROOT)/shlibs),,$(error The libraries for $(CROSS) are missing: run deploy/package/sysroot.sh $(CROSS)))
# Debian has no GCC 16 for another architecture. Its older one gives clang only the linker and libgcc.
override CC := clang-22 --target=$(TRIPLET_$(CROSS)) --sysroot=$(SYSROOT) --gcc-toolchain=/usr
AR     := $(TOOL_PREFIX)ar
B      := $(B)-$(CROSS)
endif

# STATIC_TARGET is given by deploy/static.mk, which has built a compiler script and the libraries for it.
ifneq ($(STATIC_TARGET),)
B      := build/static-$(STATIC_TARGET)
override CC := $(B)/libraries/bin/cc
override AR := $(B)/libraries/bin/ar
LEFT_OUT := broker/main.c common/library.c common/io/kerberos.c common/io/kerberos_credentials.c
endif

# ---- compilers and flags (docs/internals/contributing.md) -----------------------------------------------------------------------------
CC_IS_CLANG := $(shell $(CC) --version 2>/dev/null | grep -q clang && echo 1)
WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes \
        -Wold-style-definition -Wvla -Wundef -Wformat=2 -Wcast-qual -Wwrite-strings -Wpointer-arith -Wnull-dereference \
        -Wswitch-enum -Wimplicit-fallthrough -Wdouble-promotion -Wframe-larger-than=16384 -Wdate-time
ifneq ($(CC_IS_CLANG),1)
WARN += -Wlogical-op -Wduplicated-cond -Wduplicated-branches -Wcast-align=strict -Wjump-misses-init -Warith-conversion \
        -Wtrampolines -Wstack-usage=16384 -Wimplicit-fallthrough=5
endif
ifeq ($(WERROR),1)
WARN += -Werror
endif
# Only MODE=debug describes variables, since they take a fifth more time to compile. CFLAGS=-g3 adds them to the same code.
DEBUG_INFO := $(if $(filter debug,$(MODE)),-g3,-g1)
BASE   := -std=c23 $(DEBUG_INFO) -fno-omit-frame-pointer -fno-common -fno-strict-aliasing -fvisibility=hidden -pthread
CPU    := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null)))
HARDEN_x86_64  := -fcf-protection=full
HARDEN_aarch64 := -mbranch-protection=standard
HARDEN := -fstack-protector-strong -fstack-clash-protection $(HARDEN_$(CPU)) -ftrivial-auto-var-init=zero -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3
LDHARD := -pie -Wl,-z,relro,-z,now,-z,noexecstack
SAN_asan := -fsanitize=address,undefined -fno-sanitize-recover=all
SAN_tsan := -fsanitize=thread
SAN_fuzz := -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
ifeq ($(MODE),release)
# gcc zeroes and copies structs with `rep` instructions, which take longer to start than memset() takes in all.
STRINGS_x86_64 := $(if $(CC_IS_CLANG),,-mstringop-strategy=libcall)
# Unwind tables are a tenth of the program. So they go with the debug information, which packages leave out; frame pointers stay.
CFLAGS_MODE := -O2 $(HARDEN) $(STRINGS_$(CPU)) -fPIE -ffunction-sections -fdata-sections -fno-asynchronous-unwind-tables -fno-unwind-tables
LDFLAGS_MODE := $(LDHARD) -Wl,--gc-sections
else ifeq ($(MODE),debug)
CFLAGS_MODE := -O0 -DSKIFF_VERIFY=1
else ifeq ($(MODE),cov)
CFLAGS_MODE := -O1 --coverage -DSKIFF_VERIFY=1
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
NEEDED_HEADERS := uv.h openssl/ssl.h zstd.h lz4frame.h zlib.h snappy-c.h protobuf-c/protobuf-c.h microhttpd.h jansson.h librdkafka/rdkafka.h curl/curl.h pcre2.h yaml.h
# These goals need no compiler, or install what they need before they call make again.
WITHOUT_TOOLS := clean help version deps demo check lint site long long-% soak tested-clients
ifneq ($(filter-out $(WITHOUT_TOOLS),$(or $(MAKECMDGOALS),all)),)
ifneq ($(file <build/tools-found),$(BUILD_CC))
$(if $(shell deploy/compiler.sh '$(BUILD_CC)'),,$(error Skiff needs GCC 16 or clang 22, and '$(BUILD_CC)' is neither. 'make deps' installs clang-22 on Debian))
MISSING := $(strip $(if $(shell command -v protoc-c),,protoc-c) \
  $(foreach h,$(NEEDED_HEADERS),$(shell echo '#include <$(h)>' | $(BUILD_CC) -DPCRE2_CODE_UNIT_WIDTH=8 -E - >/dev/null 2>&1 || echo '<$(h)>')))
$(if $(MISSING),$(error Not installed: $(MISSING). 'make deps' installs what Debian and Ubuntu have, and says what to install elsewhere))
$(shell mkdir -p build && echo '$(BUILD_CC)' >build/tools-found)
endif
endif

# ---- folders ---------------------------------------------------------------------------------------------------------
# $(call folder, PATH, TRAITS, USES), from the ground up. PATH means the folder's own files, not its subfolders. It may include the folders
# in USES and what these may include, except their *_internal.h.
#
#   pure, system   only `system` may call the operating system; `pure` is linked into the simulator, too
#   hot            tests spend most of their time here, so gcc's address sanitizer checks inline. Calls compile in a third less time
#   small          no record passes through it, so a release compiles it for size
#   cold           like small, and not optimized in builds for tests, which would take longer than it saves
define FOLDER
$(foreach used,$(filter-out $(FOLDERS),$3),$(error $1 may not use $(used), which does not stand above it in the Makefile))
FOLDERS += $1
TRAITS_$1 := $2
SEES_$1 := $(sort $1 $(foreach used,$3,$(SEES_$(used))))
endef
FOLDERS :=
folder = $(eval $(call FOLDER,$(strip $1),$2,$3))
$(call folder, common,                                pure hot,)
$(call folder, common/crypto,                         pure,         common)
$(call folder, common/config,                         pure cold,    common)
$(call folder, common/os,                             system,       common)
$(call folder, common/store,                          system,       common/crypto common/os)
$(call folder, common/io,                             system,       common/store)
$(call folder, proto,                                 pure hot,     common)
$(call folder, proto/records,                         pure hot,     proto)
$(call folder, proto/auth,                            pure small,   common/crypto common/config)
$(call folder, proto/net,                             pure,         proto proto/auth)
$(call folder, controller/raft,                       pure hot,     common)
$(call folder, controller/metadata,                   pure,         proto proto/auth)
$(call folder, controller/security,                   pure,         proto/net controller/metadata)
$(call folder, controller/quorum,                     pure small,   proto/net controller/raft controller/metadata)
$(call folder, controller/control,                    pure,         controller/metadata)
$(call folder, controller/node,                       pure small,   controller/security controller/quorum controller/control)
$(call folder, broker/storage/compaction,             pure,         proto/records)
$(call folder, broker/storage/log,                    pure hot,     broker/storage/compaction)
$(call folder, broker/storage/tier,                   pure,         broker/storage/log)
$(call folder, broker/storage/disks,                  pure,         controller/metadata broker/storage/log)
$(call folder, broker/cluster,                        pure small,   proto/net broker/storage/disks)
$(call folder, broker/registry/formats,               pure,         common)
$(call folder, broker/registry/core,                  pure cold,    proto/records controller/metadata broker/registry/formats)
$(call folder, broker/registry/topic,                 pure cold,    proto/net broker/registry/core)
$(call folder, broker/registry/check,                 pure,         broker/registry/topic)
$(call folder, broker/replication/core,               pure,         proto)
$(call folder, broker/replication,                    pure,         broker/storage/tier broker/cluster broker/replication/core broker/registry/check)
$(call folder, broker/coordinators/runtime,           pure,         broker/replication)
$(call folder, broker/coordinators/groups/core/assignors, pure,     common)
$(call folder, broker/coordinators/groups/core/base,  pure,         proto broker/coordinators/groups/core/assignors)
$(call folder, broker/coordinators/groups/core/classic, pure,       broker/coordinators/groups/core/base)
$(call folder, broker/coordinators/groups/core/consumer, pure,      broker/coordinators/groups/core/classic)
$(call folder, broker/coordinators/groups/core/share, pure,         broker/coordinators/groups/core/consumer)
$(call folder, broker/coordinators/groups/core/streams, pure,       broker/coordinators/groups/core/consumer)
$(call folder, broker/coordinators/groups/core,       pure,         broker/coordinators/groups/core/share broker/coordinators/groups/core/streams)
$(call folder, broker/coordinators/groups,            pure,         controller/security broker/coordinators/runtime broker/coordinators/groups/core)
$(call folder, broker/coordinators/transactions/core, pure,         proto)
$(call folder, broker/coordinators/transactions,      pure,         broker/coordinators/groups broker/coordinators/transactions/core)
$(call folder, broker/coordinators/share/core,        pure,         proto/records)
$(call folder, broker/coordinators/share,             pure,         broker/coordinators/groups broker/coordinators/share/core)
$(call folder, broker/faults,                         pure small,   controller/metadata)
$(call folder, broker/link/core,                      pure small,   proto/records controller/metadata)
$(call folder, broker/link,                           pure small,   broker/replication broker/link/core controller/security)
$(call folder, broker/history,                        pure small,   proto)
$(call folder, broker/handlers,                       pure,         broker/faults broker/history broker/link $(addprefix broker/coordinators/,transactions share))
$(call folder, broker/server,                         pure,         broker/handlers)
$(call folder, broker/http,                           system cold,  common/io controller/node)
$(call folder, broker/registry,                       system cold,  broker/http broker/faults broker/registry/topic)
$(call folder, broker/client,                         system cold,  common/io proto/records proto/net controller/control)
$(call folder, broker/client/views,                   system cold,  broker/client broker/link/core)
$(call folder, broker/process,                        system cold,  broker/server broker/registry broker/client)
$(call folder, broker/cli/command,                    system cold,  broker/client/views)
$(call folder, broker/cli/admin,                      system cold,  broker/cli/command)
$(call folder, broker/cli/reader,                     pure,         proto/records broker/registry/formats)
$(call folder, broker/tables/format,                  pure,         broker/registry/core)
$(call folder, broker/tables,                         pure,         broker/storage/log broker/cli/reader broker/tables/format)
$(call folder, broker/cli/schemas,                    system cold,  broker/registry/core broker/cli/admin broker/cli/reader)
$(call folder, broker/cli/tables,                     system cold,  broker/tables broker/cli/schemas)
$(call folder, broker/cli/apply,                      system cold,  broker/cli/admin)
$(call folder, broker/cli/bundle,                     system cold,  broker/cli/admin)
$(call folder, broker/cli/groups,                     system cold,  broker/cli/admin)
$(call folder, broker/cli/nouns,                      system cold,  broker/cli/schemas)
$(call folder, broker/cli/nodes,                      system cold,  broker/cli/command)
$(call folder, broker/cli/doctor,                     system cold,  broker/cli/command)
$(call folder, broker/cli/faults,                     system cold,  broker/cli/command)
$(call folder, broker/cli/link,                       system cold,  broker/cli/command)
$(call folder, broker/cli/console,                    system cold,  broker/http broker/cli/faults broker/cli/tables)
$(call folder, broker/cli/fixture,                    system cold,  broker/cli/console)
$(call folder, broker/cli/backup,                     system cold,  broker/storage/tier broker/cli/command broker/registry/core)
$(call folder, broker/cli/offline,                    system cold,  broker/process broker/cli/command broker/cli/reader)
$(call folder, broker/cli/migrate,                    system cold,  broker/cli/offline)
$(call folder, broker/cli/records,                    system small, broker/cli/offline broker/cli/schemas)
$(call folder, broker/cli/verify/core,                pure,         common)
$(call folder, broker/cli/verify,                     system cold,  broker/cli/records broker/cli/verify/core)
$(call folder, broker/cli,                            system cold,  $(filter broker/cli/%,$(FOLDERS)))
$(call folder, broker,                                system,       broker/cli)

PURE := $(foreach f,$(FOLDERS),$(if $(filter pure,$(TRAITS_$f)),$f))
BY_CALLS := $(if $(filter asan,$(MODE)$(CC_IS_CLANG)),--param=asan-instrumentation-with-call-threshold=0)
FLAGS_system := -D_GNU_SOURCE
FLAGS_small := $(if $(filter release,$(MODE)),-Os)
FLAGS_cold := $(FLAGS_small) $(if $(filter asan tsan cov mutants,$(MODE)),-O0)
FLAGS_OF = $(foreach trait,$(TRAITS_$1),$(FLAGS_$(trait))) $(if $(filter hot,$(TRAITS_$1)),,$(BY_CALLS)) -Ibuild/inc/$(subst /,.,$1)
SOURCES := $(filter-out proto/kmsgc% $(LEFT_OUT),$(sort $(wildcard $(FOLDERS:=/*.c))))
# The objects of some sources or patterns; the archives of a folder and of all that it may use.
objects = $(patsubst %.c,$(B)/%.o,$(filter-out $(LEFT_OUT),$(sort $(wildcard $1))))
archives = $(SEES_$1:%=$(B)/%.a)

# ---- generated sources: build/gen ------------------------------------------------------------------------------------
KMSG := $(sort $(wildcard proto/schema/*.kmsg))
PB   := $(sort $(wildcard proto/*.proto))
PB_H := $(patsubst proto/%.proto,$(GEN)/gen/%.pb-c.h,$(PB))
PB_O := $(patsubst proto/%.proto,$(B)/gen/%.pb-c.o,$(PB))
ifneq ($(KMSG),)
GEN_H += $(GEN)/gen/kmsg.h
GEN_O += $(B)/gen/kmsg.o $(B)/gen/kmsg_hot.o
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
build/kmsgc_hot: proto/kmsgc_hot.c $(GEN)/gen/kmsg.h proto/schema.h proto/codec_fields.h
	$(BEGIN_CC)
	$(Q)$(BUILD_CC) $(BASE) $(WARN) -Wno-overlength-strings -I. -I$(GEN) -o $@ $< $(GEN)/gen/kmsg.c
$(GEN)/gen/kmsg_hot.c: build/kmsgc_hot
	$(Q)$< >$@
$(GEN)/gen/%.pb-c.h: proto/%.proto
	@mkdir -p $(@D)
	$(if $(V),,@echo "  PB $@")
	$(Q)protoc-c -Iproto --c_out=$(@D) $<
# Make deletes a file that no rule names. A bare .SECONDARY would keep it too, but then planning `make image` takes minutes.
$(PB_H:.h=.c): %.c: %.h ;
$(B)/gen/%.o: $(GEN)/gen/%.c $(GEN_H) | build/inc/.done
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_GEN) -Ibuild/inc/proto -I$(GEN) -I$(GEN)/gen -MMD -MP -c -o $@ $<

WEB_FILES := $(sort $(wildcard $(addprefix broker/http/web/*.,css html js svg))) docs/operate/runbook.md
web_path = $(patsubst /web/index.html,/,/web/$(notdir $1))
$(GEN)/gen/web_files.h: broker/http/web
	@mkdir -p $(@D)
	@printf '{"%s", TYPE_%s, (const unsigned char[]){\n#embed "../../../%s" suffix(, 0)\n}},\n' \
	  $(foreach file,$(WEB_FILES),$(call web_path,$(file)) $(subst .,,$(suffix $(file))) $(file)) >$@

# ---- the version -----------------------------------------------------------------------------------------------------
# A clone asks git for its commit. In a source archive `git archive` has written it into common/commit.txt; git is not asked there, since it
# would answer for a repository around the unpacked folder. The header is written only when its text changes.
# A prerelease is X.Y.Z-alpha.N, -beta.N or -rc.N: Maven would sort another word, such as `dev`, after the release.
RELEASE := 0.4.0-alpha.1
COMMIT  := $(shell $(if $(wildcard .git),git rev-parse HEAD,cat common/commit.txt) 2>/dev/null | grep -oE '^[0-9a-f]{7}')
FULL_VERSION := $(RELEASE)$(if $(COMMIT),+$(COMMIT))
ifeq ($(findstring "$(FULL_VERSION)",$(shell cat $(GEN)/gen/version_text.h 2>/dev/null)),)
.PHONY: $(GEN)/gen/version_text.h
endif
$(GEN)/gen/version_text.h:
	@mkdir -p $(@D)
	@echo '#define SKIFF_VERSION_TEXT "$(FULL_VERSION)"' >$@
$(B)/common/version.o: $(GEN)/gen/version_text.h
version:
	@echo $(FULL_VERSION)
.PHONY: version

# ---- include views ---------------------------------------------------------------------------------------------------
# Made while this file is read: as a recipe, they would be gone for a moment in which a parallel make looks for the headers behind
# them, finds none, and takes everything that includes them for up to date.
VIEWS := $(foreach f,$(FOLDERS),$(addprefix $(subst /,.,$f):,$(SEES_$f)))
VIEWED := $(CURDIR) $(VIEWS) $(wildcard $(FOLDERS:=/*.h) $(FOLDERS:=/*.def))
ifneq ($(filter-out clean help version,$(or $(MAKECMDGOALS),all)),)
ifneq ($(shell cat build/inc/.done 2>/dev/null),$(strip $(VIEWED)))
$(shell rm -rf build/inc; mkdir -p build/inc/tests $(addprefix build/inc/,$(subst :,/,$(VIEWS))))
$(shell ln -s $(addprefix $(CURDIR)/,common proto controller broker deploy tests) build/inc/tests; shopt -s nullglob; \
  for view in $(VIEWS); do dir=$${view#*:} GLOBIGNORE='$(CURDIR)/'$$dir'/*_internal.h'; [ $${view%:*} != $${dir//\//.} ] || GLOBIGNORE=; \
  set -- $(CURDIR)/$$dir/*.{h,def}; [ -z "$$1" ] || ln -s "$$@" build/inc/$${view/:/\/}; done)
$(file >build/inc/.done,$(strip $(VIEWED)))
endif
endif

$(SOURCES:%.c=$(B)/%.o): $(B)/%.o: %.c $(GEN_H) | build/inc/.done
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_ALL) $(call FLAGS_OF,$(*D)) -I$(GEN) -MMD -MP -c -o $@ $<
$(B)/broker/http/web_files.o: $(GEN)/gen/web_files.h

$(foreach f,$(FOLDERS),$(eval $(B)/$f.a: $(filter-out $(B)/proto/kmsgc%,$(call objects,$f/*.c))))
$(B)/proto.a: $(GEN_O)
$(B)/%.a:
	@rm -f $@
	$(Q)$(AR) rcs $@ $^
ARCHIVES := $(call archives,broker/cli)
PURE_ARCHIVES := $(PURE:%=$(B)/%.a)

# ---- programs --------------------------------------------------------------------------------------------------------
# $(call program, NAME, SOURCES, ARCHIVES, LINKER FLAGS) links $(B)/NAME.
define PROGRAM
PROGRAMS += $1
$1: $(call objects,$2) $3
$1: private LINK := $4
endef
program = $(eval $(call PROGRAM,$(B)/$(strip $1),$2,$3,$4))
$(call program, skiff, broker/main.c, $(ARCHIVES))

# Tests and the demo's client may include everything. Coverage is measured of the product only.
build/cov/tests/%.o: private CFLAGS_MODE := -O2 -DSKIFF_VERIFY=1
$(B)/%.o: %.c $(GEN_H) | build/inc/.done
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_ALL) -D_GNU_SOURCE -Ibuild/inc/tests -I$(GEN) -MMD -MP -c -o $@ $<

# These add programs, and fill the lists that tests/targets.mk runs.
include tests/support/support.mk $(filter-out %/support.mk,$(sort $(wildcard deploy/*.mk tests/*/*.mk tests/support/*/*.mk)))
include tests/targets.mk

$(PROGRAMS):
	$(BEGIN_CC)
	$(Q)$(CC) $(CFLAGS_ALL) $(LDFLAGS_MODE) -o $@ $(filter %.o,$^) -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(LINK) $(LIBS)

demo: ## install what is missing, build, run three nodes and kill the leader
	@deploy/deps.sh demo
	@$(MAKE) --no-print-directory demo-run
demo-run: all $(DEMO_NEEDS)
	@deploy/failover-demo.sh
deps: ## install the Debian packages that the build needs
	@deploy/deps.sh build

# deploy/local-cluster.sh asks the nodes through the probe.
all: $(B)/skiff $(B)/probe ## build the skiff binary (MODE=release|debug|asan|tsan|cov)
clean: ## remove build/
	rm -rf build
help:
	@grep -hE '^[a-z][a-z-]*:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  \1\t\2/' | expand -t 18
	@echo 'make long-GROUP runs one group of the long tests: $(LONG_GROUPS).'
.PHONY: all clean help demo demo-run deps

-include $(shell find $(B) -name '*.d' 2>/dev/null)

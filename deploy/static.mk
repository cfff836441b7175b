# The program that needs no library: build/static-TARGET/skiff (deploy/static/README.md).
ifeq ($(STATIC_TARGET),)
STATIC_PROGRAMS := $(patsubst %,build/static-%/skiff,amd64 arm64 macos)
ON_STATIC := SKIFF_BUILD=static-$(if $(filter aarch64,$(CPU)),arm64,amd64)

static: build/static-amd64/skiff build/static-arm64/skiff ## one file for every Linux, in build/static-amd64 and build/static-arm64
# The targets share the generated sources, so those come first.
$(STATIC_PROGRAMS): build/static-%/skiff: $(GEN_H) $(GEN)/gen/kmsg_hot.c $(GEN)/gen/version_text.h
	$(Q)deploy/static/libraries.sh $*
	$(Q)$(MAKE) --no-print-directory MODE=release CROSS= STATIC_TARGET=$* $@
.PHONY: static $(STATIC_PROGRAMS)
else
$(B)/skiff: $(call objects,deploy/static/*.c)
CFLAGS_MODE += -g0 -DSKIFF_STATIC -isystem $(B)/libraries/include -DLICENSES_FILE='"../../$(B)/libraries/share/licenses.txt"'
LIBS := $(wildcard $(B)/libraries/lib/*.a)
ifeq ($(STATIC_TARGET),macos)
CFLAGS_MODE := $(filter-out -fstack-clash-protection $(HARDEN_aarch64),$(CFLAGS_MODE))
# <pwd.h> would include <uuid/uuid.h>, which has another uuid_parse(). It needs only the type.
CFLAGS_MODE += -D_UUID_UUID_H -include sys/_types/_uuid_t.h
LDFLAGS_MODE := -s -Wl,-dead_strip
else
# musl gives each thread a stack of this size, as glibc does. Its default is 128 KiB.
LDFLAGS_MODE += -s -static -Wl,-z,stack-size=8388608 -Wl,-wrap,getaddrinfo
endif
endif

# Installing, and what is handed to other machines: build/dist.
PREFIX     ?= /usr/local
SYSCONFDIR ?= $(if $(filter /usr /usr/local,$(PREFIX:/=)),/etc,$(PREFIX)/etc)
# The time of the commit. In a source archive it is the time of every file.
SOURCE_DATE_EPOCH ?= $(shell $(if $(wildcard .git),git log -1 --format=%ct,stat -c %Y common/commit.txt))
INSTALL_ENV = DESTDIR="$(DESTDIR)" PREFIX="$(PREFIX)" SYSCONFDIR="$(SYSCONFDIR)"
PACKAGE_ENV = SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) RELEASE=$(RELEASE) COMMIT=$(COMMIT) TOOL_PREFIX=$(TOOL_PREFIX) SYSROOT=$(SYSROOT) \
              ARCH=$(patsubst x86_64,amd64,$(patsubst aarch64,arm64,$(CPU)))

# Laid out as Kafka's download, to follow a tutorial without installing anything.
ifeq ($(B),build/release)
all: build/kafka/bin/skiff
endif
build/kafka/bin/skiff: $(B)/skiff deploy/package/tree.sh $(shell find deploy/package/bin deploy/package/config -type f)
	$(Q)deploy/package/tree.sh $< build/kafka

install: $(if $(PGO),$(PACKAGED),$(B)/skiff) ## install the program, its config and its service files (PREFIX=/usr/local DESTDIR=)
	$(Q)$(INSTALL_ENV) deploy/package/install.sh $<
uninstall:
	$(Q)$(INSTALL_ENV) deploy/package/install.sh --remove
dist: $(PACKAGED) ## archives of the program and of the source, in build/dist
	$(Q)$(PACKAGE_ENV) deploy/package/dist.sh $< build/dist
deb: $(PACKAGED) ## a Debian package, in build/dist (CROSS=arm64 for the other architecture)
	$(Q)$(PACKAGE_ENV) deploy/package/deb.sh $< build/dist
image: $(PACKAGED) ## a container image for `docker load`, in build/dist; needs no network and no container engine
	$(Q)$(PACKAGE_ENV) deploy/container/image.sh $< build/dist
.PHONY: install uninstall dist deb image

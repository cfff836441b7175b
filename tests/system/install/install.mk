# Tests of what deploy/package.mk makes.
CHECK_RUN += tests/install/installed.sh tests/install/image.sh
DEPLOY_RUN += tests/install/package.sh

test-packages: all image ## the image under testcontainers; packages from a fresh clone
	tests/run.py -t 1800 tests/install/testcontainers.sh tests/install/fresh_clone.sh
test-cross: all ## build for arm64, and run the unit tests under qemu
	tests/run.py -t 3600 tests/install/arm64.sh
DEPLOY_RUN += $(addprefix tests/install/,testcontainers.sh fresh_clone.sh arm64.sh)
.PHONY: test-packages test-cross

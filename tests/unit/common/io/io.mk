# Its system calls answer as some kernels and signals make them.
$(B)/tests/unit/test_io_system: private LDFLAGS_MODE := $(LDFLAGS_MODE) $(foreach f,clock_gettime fallocate ftruncate preadv2 pwritev mincore fdatasync,-Wl,--wrap=$(f))

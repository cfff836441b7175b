$(call program, slow-disk, tests/support/slow_disk/*.c)
CHECK_NEEDS += $(B)/slow-disk

# The client of the failover demo: librdkafka, and the judge of `skiff verify`.
$(call program, failover-client, deploy/demo/*.c, $(call archives,broker/cli/verify/core), -lrdkafka)
DEMO_NEEDS += $(B)/failover-client
CHECK_NEEDS += $(B)/failover-client

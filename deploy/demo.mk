# The client of the failover demo: librdkafka and OpenSSL, no part of the broker but common/.
$(call program, failover-client, deploy/demo/*.c, $(B)/common.a, -lrdkafka -lcrypto)
DEMO_NEEDS += $(B)/failover-client
CHECK_NEEDS += $(B)/failover-client

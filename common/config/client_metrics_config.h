/* The settings of a subscription to clients' metrics (KIP-714). They are checked, kept and described, but no metrics are collected: the
 * same as on a Kafka without a plugin that takes them. No state: any thread. */
#ifndef SKIFF_COMMON_CONFIG_CLIENT_METRICS_CONFIG_H
#define SKIFF_COMMON_CONFIG_CLIENT_METRICS_CONFIG_H

#include "common/config/setting.h"

enum { CLIENT_METRICS_INTERVAL_MS, CLIENT_METRICS_MATCH, CLIENT_METRICS_METRICS, CLIENT_METRICS_CONFIG_COUNT };
extern const struct setting client_metrics_config_table[CLIENT_METRICS_CONFIG_COUNT];

#endif

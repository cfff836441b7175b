#include "common/config/client_metrics_config.h"

const struct setting client_metrics_config_table[CLIENT_METRICS_CONFIG_COUNT] = {
    [CLIENT_METRICS_INTERVAL_MS] = {"interval.ms", SETTING_INT, "300000", "100..3600000", SETTING_WITHOUT_EFFECT, NULL,
                                    "How often clients would send their metrics."},
    [CLIENT_METRICS_MATCH] = {"match", SETTING_LIST, "", SETTING_CLIENT_MATCH, SETTING_WITHOUT_EFFECT, NULL,
                              "The clients that the subscription matches; empty: all."},
    [CLIENT_METRICS_METRICS] = {"metrics", SETTING_LIST, "", "", SETTING_WITHOUT_EFFECT, NULL, "Prefixes of metric names; *: all."},
};

/* Decides the values of the settings that belong to the cluster (controller/metadata/cluster_settings.h), from what the running brokers
 * have in their files.
 *
 *  C1  A value that all running brokers name becomes the cluster's. While a broker is down, the others must first have been running for a
 *      while. Otherwise the first broker that starts would decide alone.
 *
 *  C2  A missing line changes nothing.
 *
 *  C3  Where the cluster has no value yet, one broker suffices for a value that keeps more than the default. The same holds for a value
 *      that keeps more than the cluster's while there is no topic, so that the order in which its first brokers start does not matter.
 *
 * The controllers need one min.insync.replicas, too. It is stored as the dynamic setting of all brokers, if there is none, by C1. */
#ifndef SKIFF_CONTROLLER_CONTROL_SETTINGS_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_SETTINGS_CONTROL_H

#include "controller/control/control.h"

struct settings_reports {
    const char *const *texts; /* cluster_settings_report() of each running broker */
    size_t count;
    bool is_settled; /* C1: no broker is down, or none has started or stopped for a while */
};

/* Returns what changes, in words for the log; null if nothing does. */
struct slice settings_agree(struct control *control, struct settings_reports reports);

#endif

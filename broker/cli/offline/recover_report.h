/* What `skiff recover` says of the records: which partitions keep all of them, and which do not. */
#ifndef SKIFF_BROKER_CLI_OFFLINE_RECOVER_REPORT_H
#define SKIFF_BROKER_CLI_OFFLINE_RECOVER_REPORT_H

#include "common/config/config.h"
#include "controller/metadata/image.h"

/* `lost`: the nodes whose records are gone. Reads this node's logs, and prints to stdout. */
void recover_report_partitions(const struct image *image, const struct config *config, struct node_ids lost);
/* When the newest log segment or snapshot in the directory was written, in seconds since 1970; 0: there is none. */
int64_t recover_last_write_s(const char *directory);

#endif

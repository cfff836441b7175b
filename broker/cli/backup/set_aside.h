/* A directory of records that a replica has set aside (broker/storage/log/log_aside.h), and their way back into a topic. Main thread. */
#ifndef SKIFF_BROKER_CLI_BACKUP_SET_ASIDE_H
#define SKIFF_BROKER_CLI_BACKUP_SET_ASIDE_H

#include "broker/cli/backup/backup.h"

/* The paths of its segment files in the order of their offsets, with a comma between them. The caller frees the text. Returns NULL after it
 * has printed why there are none. */
char *set_aside_list_files(const char *directory);
/* Appends the records in options->directory to their partition: of options->topics[0] if there is one, otherwise of their own topic. A
 * later call goes on where an earlier one has ended. Prints what it did, and returns false after it has printed why it failed or is not
 * whole. */
bool set_aside_restore(const struct backup_options *options);

#endif

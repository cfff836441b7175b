/* Where a node without a config keeps its data: in one lasting directory of the user, so that the records are there after a restart. A
 * second node beside the first one gets a temporary directory.  Runs on the main thread, before anything is started. */
#ifndef SKIFF_BROKER_PROCESS_DATA_PLACE_H
#define SKIFF_BROKER_PROCESS_DATA_PLACE_H

#include "common/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct data_place {
    char path[PATH_BYTES_MAX];
    char remark[PATH_BYTES_MAX + 256]; /* why the directory is a temporary one; "" otherwise */
    int lock;                          /* a descriptor: the directory is locked until the process ends */
    bool is_temporary;
    bool is_throwaway; /* removed with all its records when the node ends */
};

/* False: no directory can be used, and stderr says why. */
bool data_place_choose(struct data_place *place, int32_t node_id);
/* For --port 0. Also removes the throwaway directories that killed nodes have left. */
bool data_place_choose_throwaway(struct data_place *place);
/* At the end: removes a throwaway directory, and a temporary one that a failed start has left empty. */
void data_place_leave(const struct data_place *place);
/* The lasting directory of the user, which may not exist yet; "" without a home. */
void data_place_find_lasting(char *path, size_t size);
/* Also makes the parents. Only the user can read the directory itself. */
bool data_place_make_directory(char *path);

#endif

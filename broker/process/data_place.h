/* Where a node without log.dirs keeps its data: in a lasting directory of the user for its node id, so that the records are there after a
 * restart. Runs on the main thread, before anything is started. */
#ifndef SKIFF_BROKER_PROCESS_DATA_PLACE_H
#define SKIFF_BROKER_PROCESS_DATA_PLACE_H

#include "common/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct data_place {
    char path[PATH_BYTES_MAX];
    int lock;          /* a descriptor: the directory is locked until the process ends */
    bool is_throwaway; /* removed with all its records when the node ends */
};

/* For a node without a config. These return false if no directory can be used, and stderr says why. */
bool data_place_choose(struct data_place *place, int32_t node_id);
/* For a config file. It gives /tmp/kafka-logs if a node's data is there. Nothing is made. */
bool data_place_find_for_config(char path[static PATH_BYTES_MAX], int32_t node_id);
/* Makes that directory, and locks it until the process ends. */
bool data_place_take_for_config(const char *path);
/* For --port 0. Also removes the throwaway directories that killed nodes have left. */
bool data_place_choose_throwaway(struct data_place *place);
/* At the end: removes a throwaway directory. */
void data_place_leave(const struct data_place *place);
/* The lasting directory of the user, which may not exist yet; "" without a home. */
void data_place_find_lasting(char *path, size_t size);
/* Also makes the parents. Only the user can read the directory itself. */
bool data_place_make_directory(char *path);

#endif

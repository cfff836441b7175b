/* The folder with bin/ and config/ that this program lies in, and where the nodes that are started from it have their log and pid files. */
#ifndef SKIFF_BROKER_CLI_KAFKA_TREE_H
#define SKIFF_BROKER_CLI_KAFKA_TREE_H

#include "common/arena.h"
#include "common/attr.h"

struct kafka_tree {
    struct arena arena; /* has all paths */
    char *program, *folder;
    char *logs; /* $LOG_DIR, or logs/ in the folder; if that is no tree or not writable, logs/ beside the data of `skiff server` */
};

/* False: /proc is not mounted, and stderr says so. There is nothing to deinit then. */
NODISCARD bool kafka_tree_init(struct kafka_tree *tree);
void kafka_tree_deinit(struct kafka_tree *tree);
char *kafka_tree_join(struct kafka_tree *tree, const char *directory, const char *name);
/* logs/server-1.pid for config/server-1.properties; logs/server-1.node-7.pid with a node id other than -1. */
const char *kafka_tree_pid_file(struct kafka_tree *tree, const char *config, int32_t node_id);
/* The number in a pid file, or 0. */
int kafka_tree_read_pid(const char *path);

#endif

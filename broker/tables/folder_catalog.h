/* The built-in catalog. A topic's table is a folder with its name, and the table's metadata is the file metadata/vN.metadata.json with the
 * highest number. A commit stores the next number if it is absent. One owner thread. */
#ifndef SKIFF_BROKER_TABLES_FOLDER_CATALOG_H
#define SKIFF_BROKER_TABLES_FOLDER_CATALOG_H

#include "broker/tables/table_world.h"

#define FOLDER_TABLE_NAME_MAX 120 /* so that the store can list the tables */
#define METADATA_KEY_FORMAT   "metadata/v%lld.metadata.json"

struct folder_catalog {
    struct table_catalog catalog;
    struct table_world *world;
    const char *root;    /* the warehouse and the namespace */
    bool has_conditions; /* the store was seen to refuse a second PUT */
};

void folder_catalog_init(struct folder_catalog *folder, struct table_world *world, const char *root);
/* The names of the folders, in the arena. */
enum err folder_catalog_list(struct folder_catalog *folder, struct arena *arena, const char ***names, size_t *count);
/* The number in the key of a metadata file, or 0. */
int64_t folder_catalog_version_of(struct slice key);
/* What follows `location` and a slash in `path`; null if the path is elsewhere. Engines spell one place in several ways. */
struct slice location_key_of(const char *location, struct slice path);

#endif

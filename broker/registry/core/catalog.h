/* What the records of `_schemas` say, up to some offset. Only catalog_apply() changes it (records.h), so all nodes that have read to the
 * same offset agree. Pointers into it are valid until the next batch is applied. Needs jansson. One owner thread. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_CATALOG_H
#define SKIFF_BROKER_REGISTRY_CORE_CATALOG_H

#include "broker/registry/core/shapes.h"
#include "common/list.h"
#include "common/map.h"
#include "controller/metadata/image.h"

/* Of a text, by two hashes with secret seeds. */
struct fingerprint {
    uint64_t halves[2];
};

/* One of the ways in which a version is found: by its id, its body, its GUID, or a version that it refers to. */
struct version_link {
    struct list_node node;
    struct version_chain *chain;
    struct subject_version *version;
};

struct subject_version {
    struct subject *subject;
    int32_t number, id;
    bool is_deleted; /* softly: its id is still served */
    json_t *body;    /* tidy (shapes.h) */
    char *key;       /* of its record. Compaction compares bytes, so a later record repeats this spelling. */
    char guid[GUID_TEXT_MAX];
    int64_t stored_ms; /* the time of its record */
    /* A cache for lookups: of the schema's SCHEMA_IDENTITY. */
    bool knows_identity;
    struct fingerprint identity;
    size_t bytes, link_count;
    struct version_link links[];
};

struct subject {
    char *name;
    struct subject_version **versions; /* ascending, and never none */
    size_t count;
};

enum setting_kind { SETTING_CONFIG, SETTING_MODE, SETTING_KINDS };
struct subject_setting {
    char *name; /* of a subject or a context */
    char *key;  /* as of a version */
    json_t *value;
    size_t bytes;
};

struct subject_context {
    char *name;
    int32_t highest_id; /* that it has ever had */
    bool is_listed;     /* it has a record of its own */
};

struct catalog {
    int64_t next_offset;
    int32_t lost_id_max; /* records that were deleted may have given out ids up to this one, in any context */
    struct map subjects, contexts, settings[SETTING_KINDS]; /* by name */
    struct map chains;
    uint64_t seed;
    size_t bytes; /* of memory, roughly */
    size_t version_count;
    uint64_t skipped_count; /* records that could not be read, or that give a taken id to another schema */
};

void catalog_init(struct catalog *catalog, uint64_t seed);
void catalog_deinit(struct catalog *catalog);
struct fingerprint catalog_fingerprint(const struct catalog *catalog, struct slice text);

/* ---- questions; NULL: there is none ---- */

#define VERSION_LATEST (-1) /* the highest one that is not deleted */
struct subject *catalog_subject(const struct catalog *catalog, const char *name);
struct subject_version *subject_find_version(const struct subject *subject, int32_t number);
json_t *catalog_setting(const struct catalog *catalog, enum setting_kind kind, const char *name);
/* `subject` may be any subject of the context, or the context alone. */
const struct subject_context *catalog_context(const struct catalog *catalog, const char *subject);

/* These return the first of a chain of versions, deleted ones included. */
const struct version_link *catalog_with_id(const struct catalog *catalog, const char *subject, int32_t id);
const struct version_link *catalog_with_body(const struct catalog *catalog, const char *subject, const json_t *body);
const struct version_link *catalog_with_guid(const struct catalog *catalog, const char *guid);
const struct version_link *catalog_referring_to(const struct catalog *catalog, const struct subject_version *version);
const struct version_link *version_link_next(const struct version_link *link);

/* ---- changes, for records.c ---- */

/* Replaces a version with that number. Takes references of its own. */
void catalog_put_version(struct catalog *catalog, const char *subject, int32_t number, int32_t id, json_t *body, struct slice key);
void catalog_remove_version(struct catalog *catalog, struct subject_version *version);
/* `value` NULL removes it. */
void catalog_put_setting(struct catalog *catalog, enum setting_kind kind, const char *name, json_t *value, struct slice key);
struct subject_context *catalog_open_context(struct catalog *catalog, const char *subject);

#endif

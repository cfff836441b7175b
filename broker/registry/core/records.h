/* The records of `_schemas`, as Confluent's registry reads and writes them. Key and value are JSON; a null value removes what the key
 * names.
 *
 *   keytype          the key also names    the value
 *   SCHEMA           subject, version      id, body, deleted
 *   DELETE_SUBJECT   subject               all versions up to this one are deleted softly
 *   CLEAR_SUBJECT    subject or context    its softly deleted versions are gone; only read here
 *   CONFIG, MODE     subject or context    its config or its mode
 *   CONTEXT          context               that it exists
 *   NOOP             nothing               nothing
 *
 * One record is Skiff's own: a NOOP whose key also has "highestIdOf". It keeps a context's highest id when compaction has removed the
 * schemas that were deleted for good. Without it, a node that starts later would give their ids to other schemas. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_RECORDS_H
#define SKIFF_BROKER_REGISTRY_CORE_RECORDS_H

#include "broker/registry/core/catalog.h"
#include "proto/records/record_batch.h"

/* Applies the records from catalog->next_offset on. Records that make no sense are counted and skipped, as other registries do. After
 * ERR_CORRUPT or ERR_NO_SNAPPY the catalog must not go beyond this batch. */
enum err catalog_apply(struct catalog *catalog, const struct record_batch *batch);

/* The records of one change. They become one batch, so that they are stored all or not at all. */
struct catalog_change {
    const struct catalog *catalog;
    int64_t wall_ms;
    struct record_batch_builder builder;
    bool has_too_many_values; /* a record could not be read back (DOC_VALUES_MAX): the change must not be stored */
};
void change_init(struct catalog_change *change, const struct catalog *catalog, int64_t wall_ms);
/* Ends it. Returns the batch, or NULL if there is no record. */
struct buf *change_finish(struct catalog_change *change);

void change_put_version(struct catalog_change *change, const char *subject, int32_t number, int32_t id, json_t *body, bool is_deleted);
void change_remove_version(struct catalog_change *change, const struct subject_version *version);
/* To be called once for the context of versions that are removed. */
void change_keep_highest_id(struct catalog_change *change, const char *subject);
void change_delete_subject(struct catalog_change *change, const struct subject *subject);
/* Adds the context of `subject` to the list of contexts, or takes it out. */
void change_list_context(struct catalog_change *change, const char *subject, bool is_listed);
/* `value` NULL removes the setting, if there is one. */
void change_put_setting(struct catalog_change *change, enum setting_kind kind, const char *name, json_t *value);

#endif

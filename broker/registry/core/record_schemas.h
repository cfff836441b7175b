/* Finds the schema that a record names, for the broker's check of records. One owner thread: the catalog's. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_RECORD_SCHEMAS_H
#define SKIFF_BROKER_REGISTRY_CORE_RECORD_SCHEMAS_H

#include "broker/registry/core/catalog.h"
#include "broker/registry/formats/schema.h"

/* The version of `subject`, in any context, that has the id, or the GUID unless that is NULL. If `subject` is NULL, any subject will do.
 * Returns NULL if there is none or it is deleted; *reason then says so, in `arena`. */
const struct subject_version *catalog_find_for_record(const struct catalog *catalog, int32_t id, const char *guid, const char *subject,
                                                      struct arena *arena, struct slice *reason);

/* What schema_parse() needs for a version. The texts are the catalog's; the list of references and *error are in `arena`. */
NODISCARD bool catalog_schema_source(struct catalog *catalog, const struct subject_version *version, struct arena *arena,
                                     struct schema_source *source, struct slice *error);

#endif

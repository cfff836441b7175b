/* What the registry's JSON objects consist of, as tables. Terms:
 *
 *   body     All that an id stands for: the schema's text and type, its references, its metadata and its rules. Metadata and rules are for
 *            clients: the registry keeps them and passes them on to the next version, but runs no rule.
 *
 *   tidy     In the one form in which equal things have equal texts: known members only, in the table's order, sets and maps sorted, and
 *            nothing empty. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_SHAPES_H
#define SKIFF_BROKER_REGISTRY_CORE_SHAPES_H

#include "broker/registry/core/document.h"

#define GUID_TEXT_MAX 37

struct shape;
extern const struct shape BODY_SHAPE, CONFIG_SHAPE, MODE_SHAPE, METADATA_SHAPE, RULE_SET_SHAPE;

/* Returns a tidy copy of an object. A member that does not fit the table is copied as it is, and *misfit gets its name: a client's request
 * is refused then, but a newer registry may have stored it. */
json_t *shape_tidy(const struct shape *shape, json_t *object, const char **misfit);
/* A sentence that says what the member must be, with a blank in front; or "". */
const char *shape_advice(const char *misfit);
/* Tidy objects, each of which may be NULL. What `over` says wins; maps and sets are joined, and rules by their names. */
json_t *shape_merge(const struct shape *shape, json_t *under, json_t *over);
/* `object`, which may be NULL, with the changes of a request: null removes a member. The result is not tidy yet. */
json_t *shape_update(const struct shape *shape, json_t *object, json_t *changes);
/* The name under which Confluent's clients find a tidy body in any registry: an MD5 of its texts. "" where OpenSSL has no MD5. */
void shape_guid(json_t *body, char guid[static GUID_TEXT_MAX]);

#endif

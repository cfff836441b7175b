/* Proposes a JSON Schema from sample values. The schema is open and requires nothing, so that it refuses only a value of another type. */
#ifndef SKIFF_BROKER_CLI_TABLES_JSON_INFERENCE_H
#define SKIFF_BROKER_CLI_TABLES_JSON_INFERENCE_H

#include "broker/registry/core/document.h"
#include "common/map.h"

#define INFERRED_MEMBERS_MAX 200u /* an object with more different names is taken for a map */

/* What was seen at one place in the values. */
struct json_shape {
    unsigned kinds;        /* a bit for each JSON type */
    bool has_other_text;   /* a string that is no time */
    bool has_wide_integer; /* one that a long cannot hold */
    const char *name;
    struct map members;
    struct json_shape *element;
};

struct json_inference {
    struct arena arena;
    struct json_shape root;
    size_t shape_count;
};

void json_inference_init(struct json_inference *inference);
void json_inference_deinit(struct json_inference *inference);
/* Returns false if the text is no JSON object. */
bool json_inference_add(struct json_inference *inference, struct slice text);
/* One reference. */
json_t *json_inference_schema(const struct json_inference *inference, const char *title);

#endif

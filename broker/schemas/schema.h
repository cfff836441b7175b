/* The schemas that a registry keeps: Avro, JSON Schema and Protobuf. Texts and verdicts are those of Confluent's registry; README.md has
 * the differences. No state outside a struct schema, which never changes after schema_parse(): any thread.
 *
 * The reader is the schema of a consumer, the writer the one that a record was produced with. BACKWARD compatibility asks whether the new
 * schema, as reader, reads the old one; FORWARD asks the reverse.
 *
 * Every call is bounded in depth, memory and steps, and gives a message when it meets a bound. It needs 1 MiB of stack. */
#ifndef SKIFF_BROKER_SCHEMAS_SCHEMA_H
#define SKIFF_BROKER_SCHEMAS_SCHEMA_H

#include "common/arena.h"
#include "common/attr.h"

#define SCHEMA_BYTES_MAX      (4u << 20) /* of a text and its references together */
#define SCHEMA_REFERENCES_MAX 1000u
#define SCHEMA_MESSAGE_MAX    1024u /* bytes of one message */
#define SCHEMA_MESSAGES_MAX   50u   /* of one comparison; further findings are left out */

enum schema_type { SCHEMA_AVRO, SCHEMA_JSON, SCHEMA_PROTOBUF };

/* "AVRO", "JSON", "PROTOBUF". */
const char *schema_type_name(enum schema_type type);
NODISCARD bool schema_type_parse(struct slice name, enum schema_type *type);

struct schema_reference {
    struct slice name; /* as the referring text says it: a type's name, a URL, an import's path */
    struct slice text;
};

struct schema_source {
    enum schema_type type;
    struct slice text; /* Protobuf: a .proto file, or a FileDescriptorProto in base64 */
    /* The references and theirs in turn, each name once, each behind those that it refers to. */
    const struct schema_reference *references;
    size_t reference_count;
    /* True for a schema that a client wants to register. False for one that is stored already: an older registry may have let it in with a
     * wrong default or an odd namespace, and it must stay readable. */
    bool is_new;
    uint64_t seed; /* for hash maps; no result depends on it */
};

struct schema;

/* Copies what it needs from `source`. On failure returns NULL and sets *error to a sentence in `arena`. */
struct schema *schema_parse(const struct schema_source *source, struct arena *arena, struct slice *error);
void schema_destroy(struct schema *schema);

enum schema_form {
    SCHEMA_CANONICAL,  /* what the registry stores, compares and returns */
    SCHEMA_NORMALIZED, /* the same under normalize=true */
    SCHEMA_RESOLVED,   /* format=resolved. Avro: with the referenced types written out. Others: canonical. */
    SCHEMA_SERIALIZED, /* format=serialized. Protobuf: a FileDescriptorProto in base64. Others: canonical. */
};

/* The text, in `arena`. Null, with *error set, if it is too large for the arena or for the bounds. */
struct slice schema_text(const struct schema *schema, enum schema_form form, struct arena *arena, struct slice *error);

/* Why a reader cannot read a writer's records. Each message has the form that Confluent's clients show:
 * {errorType:'...', description:'...'}. */
struct schema_findings {
    struct slice messages[SCHEMA_MESSAGES_MAX];
    size_t count;
};

/* True if `reader` reads all that `writer` writes. Otherwise `findings` has at least one message, in `arena`; a comparison that runs out of
 * steps says so and counts as false. The messages call the two "new" and "old": `reader_is_new` says which is which. */
NODISCARD bool schema_can_read(const struct schema *reader, const struct schema *writer, bool reader_is_new, struct arena *arena,
                               struct schema_findings *findings);

#endif

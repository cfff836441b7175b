/* The schemas that a registry keeps: Avro, JSON Schema and Protobuf. Texts and verdicts are those of Confluent's registry; for the
 * differences see DESIGN.md. No state outside a struct schema, which never changes after schema_parse(): any thread.
 *
 * The reader is the schema of a consumer, the writer the one that a record was produced with. BACKWARD compatibility asks whether the new
 * schema, as reader, reads the old one; FORWARD asks the reverse.
 *
 * Every call is bounded in depth, memory and steps, and gives a message when it meets a bound. It needs 1 MiB of stack. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_SCHEMA_H
#define SKIFF_BROKER_REGISTRY_FORMATS_SCHEMA_H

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

/* Adds tags to a record or a field of an Avro or Protobuf schema, or removes them. Its texts are UTF-8. */
struct schema_tag_edit {
    struct slice path; /* "Order", "Order.price" */
    bool is_field, is_removal;
    const struct slice *tags;
    size_t tag_count;
};
struct schema_tag_edits {
    const struct schema_tag_edit *at;
    size_t count;
};

#define SCHEMA_MEMORY_LEAST ((size_t)8 << 20) /* a small limit for all schemas does not make one of them unreadable */

struct schema_source {
    enum schema_type type;
    struct slice text; /* Protobuf: a .proto file, or a FileDescriptorProto in base64 */
    /* The references and theirs in turn, each name once, each behind those that it refers to. */
    const struct schema_reference *references;
    size_t reference_count;
    /* True for a schema that a client wants to register. False for one that is stored already: an older registry may have let it in with a
     * wrong default or an odd namespace, and it must stay readable. */
    bool is_new;
    bool needs_imports; /* a new .proto file may use only those references that it imports */
    bool drops_features; /* of a Protobuf edition, as older versions of the registry did */
    struct schema_tag_edits tag_edits;
    size_t memory_max; /* for the parse, and for each print or comparison of the schema; 0, and at most: 64 MiB */
    uint64_t seed; /* for hash maps; no result depends on it */
};

struct schema;

/* Copies what it needs from `source`. On failure returns NULL and sets *error to a sentence in `arena`. */
struct schema *schema_parse(const struct schema_source *source, struct arena *arena, struct slice *error);
void schema_destroy(struct schema *schema);
/* The bytes that it takes. */
size_t schema_memory(const struct schema *schema);

enum schema_form {
    SCHEMA_CANONICAL,  /* what the registry stores and returns */
    SCHEMA_NORMALIZED, /* the same under normalize=true */
    SCHEMA_RESOLVED,   /* format=resolved. Avro: with the referenced types written out. Others: canonical. */
    SCHEMA_SERIALIZED, /* format=serialized. Protobuf: a FileDescriptorProto in base64. Others: canonical. */
    SCHEMA_IDENTITY,   /* equal for schemas that a lookup takes as the same. Avro: resolved, with all sets sorted. Others: canonical. */
};

/* The text, in `arena`. Null, with *error set, if it is too large for the arena or for the bounds. */
struct slice schema_text(const struct schema *schema, enum schema_form form, struct arena *arena, struct slice *error);

/* Visits the names of the outermost fields: of an Avro record, of a JSON object, or of the messages at the top of a .proto file. */
void schema_visit_fields(const struct schema *schema, void (*visit)(void *user, struct slice name), void *user);
/* Visits the full names of the messages that a record of a Protobuf schema can be, in the order of the text. Other types have none. */
void schema_visit_messages(const struct schema *schema, void (*visit)(void *user, struct slice name), void *user);

/* Why a reader cannot read a writer's records. Each message has the form that Confluent's clients show:
 * {errorType:'...', description:'...'}. */
struct schema_findings {
    struct slice messages[SCHEMA_MESSAGES_MAX];
    size_t count;
};

struct schema_question {
    bool reader_is_new; /* messages call the two schemas "new" and "old" */
    bool is_lenient;    /* JSON Schema: optional properties may come and go, whether an object is open or closed */
};

/* True if `reader` reads all that `writer` writes. Otherwise `findings` has at least one message, in `arena`; a comparison that runs out of
 * steps says so and counts as false. */
NODISCARD bool schema_can_read(const struct schema *reader, const struct schema *writer, struct schema_question question,
                               struct arena *arena, struct schema_findings *findings);

#endif

/* The committed versions of some objects of the metadata (a topic, the configs of a group, the ACLs), and the changes that clients have
 * asked for. An object is modelled as a few small numbers, its fields. The controller decides one change of an object at a time, so a look
 * after each event sees every version.
 *
 *   M-CAUSE  an object changes only as the model says that an open request changes it: nothing acknowledged is lost or undone, and a
 *            refused or validate-only request has no effect
 *   M-ACK    a response is the model's for a version that a controller could have had; an acknowledged change is committed
 *   M-READ   a node describes a committed version, no older than the one that it had when it was asked; a broker's is also no older than
 *            its process */
#ifndef SKIFF_TESTS_SIM_CHECKERS_METADATA_HISTORY_H
#define SKIFF_TESTS_SIM_CHECKERS_METADATA_HISTORY_H

#include "controller/metadata/image.h"
#include "proto/errors.h"
#include "tests/sim/kernel/seed.h"

#define OBJECT_FIELDS    24
#define OBJECTS_MAX      32
#define FIELD_BIT(field) (UINT32_C(1) << (field))
#define ALL_FIELDS       (FIELD_BIT(OBJECT_FIELDS) - 1)
#define FIELD_UNKNOWN    UINT8_MAX /* a value that no request sets */

struct object_state {
    uint8_t fields[OBJECT_FIELDS];
};
struct object_version {
    struct object_state state;
    int64_t replaced_index; /* images from this index on have a later version */
};

struct object_change {
    uint32_t object;
    uint32_t mask;          /* the fields that it sets ... */
    struct object_state to; /* ... to these values */
    /* Optional. Returns the error that is due in the state `before`. `after` has the fields set, and may be changed further. */
    enum kafka_error (*rule)(const struct object_change *change, const struct object_state *before, struct object_state *after);
    uint32_t argument;        /* for the rule */
    enum kafka_error refusal; /* is due if the rule has none: the request is invalid */
    enum kafka_error excused; /* may come for a reason that the model does not know */
    bool is_validate_only;
    bool is_open; /* it may still take effect */
};
static inline void change_set(struct object_change *change, uint32_t field, uint64_t value)
{
    change->mask |= FIELD_BIT(field);
    change->to.fields[field] = (uint8_t)value;
}

struct metadata_history {
    const char *name;
    struct verdict *verdict;
    uint32_t object_count;
    void (*read)(void *context, const struct image *image, struct object_state *states); /* into zeros, for all objects */
    void *context;
    int64_t index;
    struct object_versions {
        struct object_version *items;
        size_t count;
    } objects[OBJECTS_MAX];
    struct object_change *changes;
    size_t change_count;
    uint64_t committed, refused, described;
    int64_t progress_us; /* when the last request was sent that changed something and was acknowledged */
};
void metadata_history_deinit(struct metadata_history *history);
/* Returns whether the image, which may be NULL, is newer than all before. */
bool metadata_history_look(struct metadata_history *history, const struct image *newest);
const struct object_state *metadata_history_now(const struct metadata_history *history, uint32_t object);
/* Steps back through the versions that images from `index` on have. `version` NULL: begins at the newest. Returns NULL at the end. */
const struct object_version *metadata_history_previous(const struct metadata_history *history, uint32_t object, int64_t index,
                                                       const struct object_version *version);
#define VERSION_FOR_EACH(history, object, index, version)                                                                                  \
    for (const struct object_version *(version) = NULL; ((version) = metadata_history_previous(history, object, index, version)) != NULL;)

/* Returns its place in `changes`. */
size_t metadata_history_open(struct metadata_history *history, const struct object_change *change);
/* M-ACK, for a decision on an image from `index` on. Returns whether the object has changed as asked. */
bool metadata_history_check_response(struct metadata_history *history, const struct object_change *change, int64_t index, int16_t error,
                                     const char *api);
/* M-READ, for the fields in `mask`. */
void metadata_history_check_read(struct metadata_history *history, uint32_t object, int64_t index, uint32_t mask,
                                 const struct object_state *seen, const char *api);

#endif

/* A schema registry in the process of each broker: the real core, rest_queue.c and schemas_topic.c, without HTTP. At each of them two
 * clients register, look up and delete Avro, JSON and Protobuf schemas. A schema has its number in its text.
 *
 *   REG-ID      an id never stands for two schemas
 *   REG-KEEP    a version keeps its schema, and a schema its version, until somebody deletes it
 *   REG-FRESH   a response has each registration and deletion that was acknowledged before the request
 *   REG-REPLAY  in the end all registries have the same schemas, also those that have read a compacted topic */
#ifndef SKIFF_TESTS_SIM_FEATURES_REGISTRY_H
#define SKIFF_TESTS_SIM_FEATURES_REGISTRY_H

#include "tests/sim/kernel/seed.h"

#define MODEL_SUBJECTS    4
#define MODEL_CHANGES_MAX 2048 /* registrations in a run */

struct model_version {
    int32_t schema, id;          /* 0: not seen */
    int64_t seen_us, deleted_us; /* when that was first acknowledged; 0: not yet */
    bool is_delete_sent;
};
struct model_subject {
    struct model_version versions[MODEL_CHANGES_MAX + 1];
    int32_t last_version;
};
struct registry_model {
    struct verdict *verdict;
    struct prng prng;
    struct model_subject subjects[MODEL_SUBJECTS];
    int32_t schema_of_id[MODEL_CHANGES_MAX + 1];
    int32_t registrations_sent;
    int64_t progress_us; /* when the last registration was sent that added a version */
    uint64_t versions, deletions, reads;
};

enum schema_operation {
    SCHEMA_REGISTER,
    SCHEMA_LOOK_UP,
    SCHEMA_GET_ID,
    SCHEMA_GET_VERSION,
    SCHEMA_LIST,
    SCHEMA_DELETE,
    SCHEMA_DELETE_SUBJECT,
    SCHEMA_DUMP
};
struct schema_request {
    enum schema_operation operation;
    uint32_t subject;
    int32_t schema, version;
    int64_t sent_us;
    const char *method;
    char target[96], body[256];
};

/* registry.c. jansson gets its memory as all other code does, so that it goes with a process that crashes. */
void sim_give_jansson_memory(void);

/* registry_model.c. With `is_final` the request is a SCHEMA_DUMP. */
void registry_model_draw(struct registry_model *model, struct schema_request *request, bool is_final, int64_t now_us);
void registry_model_check(struct registry_model *model, const struct schema_request *request, unsigned status, struct slice body,
                          int64_t now_us);

#endif

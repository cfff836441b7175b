#include "controller/control/scram_control.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "proto/auth/scram.h"
#include "proto/pb.h"

#define CREDENTIALS_MAX      100000 /* in a cluster, for each mechanism */
#define CREDENTIAL_BYTES_MAX 256 /* of a salt or a salted password */

Skiff__ScramRecord *scram_record_of(struct control *control, struct scram_user *user)
{
    uint64_t random[SCRAM_RANDOM_BYTES / 8] = {0};
    for (size_t i = 0; user->salt.n == 0 && i < ARRAY_COUNT(random); i++) random[i] = prng_next(control->prng);
    scram_salt_user(user, (const uint8_t *)random, control->arena);
    struct scram_keys keys = scram_derive_keys(user->mechanism, user->salted_password);
    Skiff__ScramRecord *record = arena_alloc(control->arena, sizeof *record);
    skiff__scram_record__init(record);
    record->name = pb_lend((const char *)arena_printf(control->arena, "%.*s", SLICE_ARG(user->name)).p);
    record->mechanism = user->mechanism;
    record->iterations = user->iterations;
    record->salt = pb_lend_bytes(user->salt);
    record->stored_key = pb_lend_bytes(arena_copy(control->arena, digest_slice(&keys.stored)));
    record->server_key = pb_lend_bytes(arena_copy(control->arena, digest_slice(&keys.server)));
    return record;
}

/* ---- a new cluster ---- */

void scram_bootstrap(struct control *control)
{
    const struct config *file = control->settings->file;
    struct slice list = file ? file->values[CONFIG_INITIAL_SCRAM_CREDENTIALS].text : SLICE_NULL;
    for (struct scram_user user; list.n > 0 && !scram_take_user(&list, control->arena, &user);)
        records_add_scram(control->records, scram_record_of(control, &user));
}

/* ---- AlterUserScramCredentials ---- */

/* What a request does to one user. Each user has one result. */
struct user_change {
    struct alter_user_scram_credentials_response_results *result;
    uint32_t count;
    Skiff__ScramRecord *record;
};
struct user_changes {
    struct control *control;
    struct map by_name;
    struct alter_user_scram_credentials_response *response;
    struct refusal of_all;
    uint32_t added;
};

static struct user_change *begin_user_change(struct user_changes *changes, struct slice name, int8_t mechanism)
{
    struct control *control = changes->control;
    struct user_change *change = map_get(&changes->by_name, name);
    struct refusal refusal = changes->of_all;
    if (!change) {
        change = arena_alloc(control->arena, sizeof *change);
        change->result = &changes->response->results[changes->response->results_count++];
        change->result->user = name;
        map_put(&changes->by_name, name, change);
    }
    if (change->count++ > 0)
        refusal =
            (struct refusal){KAFKA_DUPLICATE_RESOURCE, SLICE_LITERAL("A user credential cannot be altered twice in the same request")};
    else if (!scram_is_storable_name(name))
        refusal = (struct refusal){KAFKA_UNACCEPTABLE_CREDENTIAL, slice_str(name.n ? "A username has at most 1024 bytes, and no zero byte"
                                                                                   : "Username must not be empty")};
    else if (!scram_is_mechanism(mechanism))
        refusal = (struct refusal){KAFKA_UNSUPPORTED_SASL_MECHANISM, SLICE_LITERAL("Unknown SCRAM mechanism")};
    change->result->error_code = refusal.error;
    change->result->error_message = refusal.message;
    change->record = NULL;
    return is_refused(refusal) ? NULL : change;
}

static void refuse_user_change(struct user_change *change, enum kafka_error error, const char *message)
{
    change->result->error_code = error;
    change->result->error_message = slice_str(message);
}

static void delete_credential(struct user_changes *changes, const struct alter_user_scram_credentials_request_deletions *asked)
{
    struct user_change *change = begin_user_change(changes, asked->name, asked->mechanism);
    if (!change) return;
    const Skiff__ScramRecord *stored = image_scram_user(changes->control->image, asked->mechanism, asked->name);
    if (!stored) {
        refuse_user_change(change, KAFKA_RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist");
        return;
    }
    change->record = arena_alloc(changes->control->arena, sizeof *change->record);
    skiff__scram_record__init(change->record);
    change->record->name = stored->name;
    change->record->mechanism = stored->mechanism;
    change->record->removed = true;
}

static void upsert_credential(struct user_changes *changes, const struct alter_user_scram_credentials_request_upsertions *asked)
{
    const struct image *image = changes->control->image;
    struct user_change *change = begin_user_change(changes, asked->name, asked->mechanism);
    if (!change) return;
    struct scram_user user = {
        (enum scram_mechanism)asked->mechanism, asked->iterations, asked->name, SLICE_NULL, asked->salt, asked->salted_password};
    bool is_new = !image_scram_user(image, asked->mechanism, asked->name);
    if (asked->iterations < SCRAM_ITERATIONS_MIN || asked->iterations > SCRAM_ITERATIONS_MAX)
        refuse_user_change(change, KAFKA_UNACCEPTABLE_CREDENTIAL,
                           asked->iterations < SCRAM_ITERATIONS_MIN ? "Too few iterations" : "Too many iterations");
    else if (min_size(user.salt.n, user.salted_password.n) == 0 || max_size(user.salt.n, user.salted_password.n) > CREDENTIAL_BYTES_MAX)
        refuse_user_change(change, KAFKA_UNACCEPTABLE_CREDENTIAL, "The salt and the salted password must have 1 to 256 bytes");
    else if (is_new && map_count(&image->scram_users[asked->mechanism - 1]) + changes->added++ >= CREDENTIALS_MAX)
        refuse_user_change(change, KAFKA_POLICY_VIOLATION, "A cluster has at most 100000 users for each mechanism");
    else
        change->record = scram_record_of(changes->control, &user);
}

void scram_alter(struct control *control, const struct alter_user_scram_credentials_request *request,
                 struct alter_user_scram_credentials_response *response)
{
    size_t count = (size_t)request->deletions_count + (size_t)request->upsertions_count;
    struct user_changes changes = {control, .response = response};
    if (!crypto_load()) changes.of_all = REFUSE(control, UNKNOWN_SERVER_ERROR, "On the active controller " CRYPTO_MISSING);
    if (count > METADATA_RECORDS_PER_OPERATION_MAX)
        changes.of_all = REFUSE(control, INVALID_REQUEST, "Alter at most %d credentials at a time.", METADATA_RECORDS_PER_OPERATION_MAX);
    map_init(&changes.by_name, image_seed(control->image));
    *response = (struct alter_user_scram_credentials_response){.results = arena_calloc(control->arena, count, sizeof *response->results)};
    for (int32_t i = 0; i < request->deletions_count; i++) delete_credential(&changes, &request->deletions[i]);
    for (int32_t i = 0; i < request->upsertions_count; i++) upsert_credential(&changes, &request->upsertions[i]);
    MAP_FOR_EACH (&changes.by_name, const struct user_change, change)
        if (change->record) records_add_scram(control->records, change->record);
    records_cut(control->records);
    map_deinit(&changes.by_name);
}

/* ---- DescribeUserScramCredentials ---- */

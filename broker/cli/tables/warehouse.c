#include "broker/cli/tables/warehouse.h"

#include "broker/cli/command/units.h"
#include "broker/cli/tables/rest_catalog.h"
#include "common/array.h"
#include "common/io/io.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/str.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define READABLE_PATHS_MAX 64

static struct warehouse *warehouse_of(struct table_world *world) { return CONTAINER_OF(world, struct warehouse, world); }
static const char *own_setting(const struct warehouse *warehouse, enum config_key key)
{
    return warehouse_setting(warehouse->settings, key);
}

static int64_t read_wall_clock(struct table_world *) { return units_clock_us(CLOCK_REALTIME) / 1000; }

static uint64_t draw_random(struct table_world *world) { return env_random64(io_env(warehouse_of(world)->io)); }

/* ---- the store ---- */

/* The folder of a file: location, or NULL. Hadoop writes one slash where others write three. */
static const char *folder_of_location(const char *location)
{
    ASSERT(location);
    if (!str_begins_with(slice_str(location), "file:") && location[0] != '/') return NULL;
    const char *path = location + (location[0] == '/' ? 0 : strlen("file:"));
    while (path[0] == '/' && path[1] == '/') path++;
    return path;
}

/* A catalog may name any folder, but the worker is confined to the warehouse. The warehouse itself is never made: if it is missing, its
 * file system is probably not mounted. */
static enum err prepare_table_folder(const struct warehouse *warehouse, const char *folder, char reason[static STORE_REASON_MAX])
{
    const char *root = warehouse_folder(warehouse->settings);
    char path[PATH_BYTES_MAX];
    struct stat facts;
    if (!root || !location_key_of(root, slice_str(folder)).p || strstr(folder, "/../") || str_ends_with(folder, "/..")) {
        (void)snprintf(reason, STORE_REASON_MAX, "Skiff uses no folder outside iceberg.warehouse: set that to a folder above this one");
        return ERR_INVALID;
    }
    if (stat(folder, &facts) == 0) return ERR_OK;
    if (stat(root, &facts) != 0) {
        (void)snprintf(reason, STORE_REASON_MAX, "the folder %s: %s. Create it, or mount its file system", root, strerror(errno));
        return ERR_IO;
    }
    if (!warehouse->writes) return ERR_NOT_FOUND;
    for (size_t end = strlen(root) + 1; end <= strlen(folder); end++) {
        (void)snprintf(path, sizeof path, "%.*s", (int)end, folder);
        if ((folder[end] != '/' && folder[end] != 0) || mkdir(path, 0777) == 0 || errno == EEXIST) continue;
        (void)snprintf(reason, STORE_REASON_MAX, "the folder %.300s cannot be made: %s", path, strerror(errno));
        return ERR_IO;
    }
    return ERR_OK;
}

static const char *either(const char *first, const char *second) { return first && *first ? first : *second ? second : NULL; }

static struct store *open_store_at(struct warehouse *warehouse, const char *location, const struct vended_access *vended,
                                   char reason[static STORE_REASON_MAX])
{
    const char *folder = folder_of_location(location), *path = strstr(location, "://");
    bool has_keys = vended->access_key_id && *vended->access_key_id && !*own_setting(warehouse, CONFIG_ICEBERG_S3_ACCESS_KEY_ID);
    bool is_s3 = path && str_begins_with(slice_str(location), "s3");
    char url[PATH_BYTES_MAX];
    (void)snprintf(url, sizeof url, "%s%s", folder ? "file://" : is_s3 ? "s3" : "", folder ? folder : is_s3 ? path : location);
    struct store_options options = {
        .url = url,
        .endpoint = either(own_setting(warehouse, CONFIG_ICEBERG_S3_ENDPOINT), vended->endpoint ? vended->endpoint : ""),
        .region = either(vended->region, own_setting(warehouse, CONFIG_ICEBERG_S3_REGION)),
        .access_key_id = has_keys ? vended->access_key_id : own_setting(warehouse, CONFIG_ICEBERG_S3_ACCESS_KEY_ID),
        .secret_key = has_keys ? vended->secret_key : own_setting(warehouse, CONFIG_ICEBERG_S3_SECRET_ACCESS_KEY),
        .session_token = has_keys ? vended->session_token : NULL,
        .keys_origin = has_keys ? "the catalog" : NULL,
        .addressing_style = vended->is_path_style ? "path" : own_setting(warehouse, CONFIG_ICEBERG_S3_ADDRESSING_STYLE),
        .encryption = either(NULL, own_setting(warehouse, CONFIG_ICEBERG_S3_ENCRYPTION)),
        .kms_key_id = either(NULL, own_setting(warehouse, CONFIG_ICEBERG_S3_KMS_KEY_ID)),
        .awaited_max = 1,
        .background_max = 1};
    /* cppcheck-suppress returnDanglingLifetime ; The store keeps no pointer to `options`. */
    return store_open(io_env(warehouse->io), &options, reason);
}

static void close_open_store(struct warehouse *warehouse)
{
    store_close(warehouse->store);
    mem_free(warehouse->location);
    warehouse->store = NULL;
    warehouse->location = NULL;
}

static enum err select_store(struct warehouse *warehouse, const char *location, char reason[static STORE_REASON_MAX])
{
    uint64_t serial = 0;
    const struct vended_access *vended = warehouse->rest ? rest_catalog_access(warehouse->rest, location, &serial) : NULL;
    const char *folder = folder_of_location(location);
    enum err err = folder ? prepare_table_folder(warehouse, folder, reason) : ERR_OK;
    if (err || (warehouse->store && serial == warehouse->access_serial && strcmp(warehouse->location, location) == 0)) return err;
    close_open_store(warehouse);
    warehouse->store = open_store_at(warehouse, location, vended ? vended : &(struct vended_access){0}, reason);
    warehouse->location = mem_strdup(location);
    warehouse->access_serial = serial;
    return warehouse->store ? ERR_OK : ERR_INVALID;
}

struct awaited_call {
    struct store_call call;
    struct io *io;
    enum err err;
};

static void on_store_call_done(struct store_call *call, enum err err, int64_t)
{
    struct awaited_call *awaited = CONTAINER_OF(call, struct awaited_call, call);
    awaited->err = err;
    io_stop(awaited->io);
}

static enum err call_warehouse_store(struct table_world *world, const char *location, struct store_call *call)
{
    struct warehouse *warehouse = warehouse_of(world);
    struct awaited_call awaited = {*call, warehouse->io, select_store(warehouse, location, call->reason)};
    ASSERT(warehouse->writes || call->verb == STORE_GET || call->verb == STORE_LIST);
    if (!awaited.err) {
        awaited.call.wants_folders = call->verb == STORE_LIST && strcmp(location, warehouse->root) == 0; /* each table is one */
        awaited.call.done = on_store_call_done;
        store_begin(warehouse->store, &awaited.call);
        while (awaited.call.internal) io_run(warehouse->io);
        *call = awaited.call;
    }
    if (awaited.err && call->needs_condition && call->facts.lacks_conditions)
        (void)snprintf(call->reason, sizeof call->reason,
                       "the store refuses the condition If-None-Match, without which two commits could overwrite each other: use another "
                       "store, or a catalog (iceberg.catalog.uri)");
    warehouse_rename_settings(call->reason);
    return awaited.err;
}

/* ---- life ---- */

bool warehouse_open(struct warehouse *warehouse, const struct warehouse_settings *settings, bool writes)
{
    *warehouse = (struct warehouse){.world = {.now_ms = read_wall_clock, .random = draw_random, .call_store = call_warehouse_store},
                                    .settings = settings,
                                    .writes = writes,
                                    .logger = io_stderr_logger(LOG_ERROR)};
    char root[PATH_BYTES_MAX];
    const char *wrong = jansson() ? warehouse_settings_check(settings) : JANSSON_MISSING;
    if (wrong) return world_fail(&warehouse->world, "%s", wrong);
    (void)snprintf(root, sizeof root, "%s/%s", own_setting(warehouse, CONFIG_ICEBERG_WAREHOUSE),
                   own_setting(warehouse, CONFIG_ICEBERG_NAMESPACE));
    warehouse->io = io_create(&warehouse->logger);
    warehouse->root = mem_strdup(root);
    folder_catalog_init(&warehouse->folder, &warehouse->world, warehouse->root);
    warehouse->world.catalog = &warehouse->folder.catalog;
    if (!*own_setting(warehouse, CONFIG_ICEBERG_CATALOG_URI)) return true;
    warehouse->rest = rest_catalog_create(&warehouse->world, settings);
    if (warehouse->rest) warehouse->world.catalog = rest_catalog_interface(warehouse->rest);
    return warehouse->rest != NULL;
}

void warehouse_close(struct warehouse *warehouse)
{
    close_open_store(warehouse);
    rest_catalog_destroy(warehouse->rest);
    if (warehouse->io) io_destroy(warehouse->io);
    mem_free(warehouse->root);
}

const char *warehouse_table_name(const struct warehouse *warehouse, const char *topic, struct arena *arena)
{
    return ARENA_TEXT(arena, "%s.%s", own_setting(warehouse, CONFIG_ICEBERG_NAMESPACE),
                      warehouse->rest ? rest_catalog_name_of(topic, arena) : topic);
}

/* A file with a token is replaced while the process runs, so its whole folder stays readable. */
void warehouse_confine(const struct warehouse_settings *settings, bool writes, const char *const *paths)
{
    static const char *const FILES[] = {
        "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE", "AWS_CA_BUNDLE", "SSL_CERT_FILE", "SSL_CERT_DIR", "KRB5_CONFIG",
        "KRB5_CLIENT_KTNAME"};
    static const char *const TOKENS[] = {"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"};
    const char *readable[READABLE_PATHS_MAX + 1] = {0}, *folder = warehouse_folder(settings);
    size_t count = 0;
    LOCAL_ARENA(arena, SIZE_MAX);
    if (folder) readable[count++] = folder;
    if (getenv("HOME")) readable[count++] = ARENA_TEXT(&arena, "%s/.aws", getenv("HOME"));
    for (size_t i = 0; i < ARRAY_COUNT(FILES); i++) count += (readable[count] = getenv(FILES[i])) != NULL;
    for (size_t i = 0; i < ARRAY_COUNT(TOKENS); i++) {
        if (getenv(TOKENS[i])) readable[count++] = dirname(arena_text(&arena, slice_str(getenv(TOKENS[i]))));
    }
    for (; *paths && count < READABLE_PATHS_MAX; paths++) readable[count++] = *paths;
    os_confine_client(readable, writes ? folder : NULL);
}

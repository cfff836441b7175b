#include "broker/process/secrets.h"

#include "broker/client/credentials.h"
#include "broker/client/secret_sources.h"
#include "broker/process/refuse.h"
#include "broker/storage/log/checkpoint.h"
#include "common/config/console_door.h"
#include "common/config/table_order.h"
#include "common/limits.h"
#include "common/str.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

#define TICKET_KEY_BYTES 32
#define LOGIN_KEY_FILE   "catalog-key"

bool secrets_read(struct config *config)
{
    struct slice dirs = config_log_dirs(config), first = SLICE_NULL;
    char path[PATH_BYTES_MAX];
    const char *wrong = jaas_file_read(&config->arena, &config->jaas_file);
    /* Only a warning: a node without SASL never needs the file, and one with SASL says what it lacks. */
    if (wrong) (void)fprintf(stderr, "skiff: %s\n", wrong);
    config->java_options = java_options_of_process();
    uint8_t key[TICKET_KEY_BYTES];
    if (getentropy(key, sizeof key) == 0) config->ticket_key = arena_copy(&config->arena, slice_make(key, sizeof key));
    if (config_is_set(config, CONFIG_INITIAL_SCRAM_CREDENTIALS) || !str_split(&dirs, ',', &first)) return true;
    (void)snprintf(path, sizeof path, "%.*s/" FIRST_USERS_FILE, SLICE_ARG(str_trim(first)));
    if (access(path, F_OK) != 0) return true;
    wrong = system_reader.read(path, &config->arena, &config->values[CONFIG_INITIAL_SCRAM_CREDENTIALS].text);
    return !wrong || refuse_start("%s cannot be read: %s: change its owner", path, wrong);
}

struct digest secrets_login_key(const struct config *config, const struct listeners *listeners, struct env *env, const char *directory)
{
    struct digest key = {.size = digest_size(DIGEST_SHA256)};
    struct buf *stored = NULL;
    int failed = getentropy(key.bytes, key.size);
    ASSERT(!failed);
    if (!config_has_tables(config) || !config_console_door(config, listeners, CONSOLE_PASSWORD).listener) return key;
    enum err err = file_read_wait(env, directory, LOGIN_KEY_FILE, key.size, &stored);
    if (!err && stored->size == key.size)
        memcpy(key.bytes, stored->data, key.size);
    else
        err = file_replace_wait(env, directory, LOGIN_KEY_FILE, digest_slice(&key));
    if (err)
        log_line(env_logger(env), LOG_WARN, "admin",
                 "%s/" LOGIN_KEY_FILE " cannot be written, so a restart will end the catalog's tokens: %s", directory, err_text(err));
    buf_unref(stored);
    return key;
}

static bool has_secrets(const struct config *config, const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].protocol != PROTOCOL_PLAINTEXT) return true;
    const char *of_registry = config_text(config, CONFIG_SCHEMA_REGISTRY_SECURITY_PROTOCOL);
    if (of_registry && protocol_find(slice_str(of_registry)) != PROTOCOL_PLAINTEXT) return true;
    for (size_t i = 0; i < CONFIG_COUNT; i++)
        if (config->values[i].is_provided || (config_table[i].type == SETTING_PASSWORD && config->values[i].text.n > 0)) return true;
    return listeners->of_controllers.protocol != PROTOCOL_PLAINTEXT || config_flag(config, CONFIG_ADMIN_HTTP_TLS) ||
           config_flag(config, CONFIG_ADMIN_HTTP_CONSOLE_TLS) || str_begins_with(config->values[CONFIG_REMOTE_LOG_STORAGE_URL].text, "s3:");
}

static void forbid_dumps(void)
{
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    /* The kernel ignores that limit if it pipes dumps to a program. PR_SET_DUMPABLE would also hide the node from `skiff doctor`. */
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (fd < 0) return;
    if (write(fd, "0", 1) != 1) (void)fputs("skiff: a core dump of this node may hold its secrets\n", stderr);
    (void)close(fd);
}

void secrets_keep_out_of_dumps(const struct config *config, const struct listeners *listeners)
{
    if (has_secrets(config, listeners)) forbid_dumps();
}

const char *secrets_read_link_file(const char *path, struct slice folders, const char *host, struct arena *arena, struct credentials *out)
{
    forbid_dumps();
    return credentials_read_file(path, folders, host, arena, out);
}

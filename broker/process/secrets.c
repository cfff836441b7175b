#include "broker/process/secrets.h"

#include "broker/process/refuse.h"
#include "common/charset.h"
#include "common/limits.h"
#include "common/str.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define JAAS_OPTION           "-Djava.security.auth.login.config="
#define SECRET_FILE_BYTES_MAX (1 << 20)

/* The text is in the config's arena. Null: errno says why. */
static struct slice read_secret_file(struct config *config, const char *path)
{
    FILE *file = fopen(path, "re");
    if (!file) return SLICE_NULL;
    struct writer bytes, utf8;
    uint8_t part[4096];
    writer_init(&bytes, sizeof part);
    for (size_t size; writer_size(&bytes) <= SECRET_FILE_BYTES_MAX && (size = fread(part, 1, sizeof part, file));)
        writer_bytes(&bytes, slice_make(part, size));
    int error = ferror(file) ? errno : writer_size(&bytes) > SECRET_FILE_BYTES_MAX ? EFBIG : 0;
    writer_init(&utf8, sizeof part);
    (void)charset_decode(writer_slice(&bytes), &utf8);
    struct slice text = error ? SLICE_NULL : arena_printf(&config->arena, "%.*s", SLICE_ARG(writer_slice(&utf8)));
    writer_deinit(&utf8);
    writer_deinit(&bytes);
    (void)fclose(file);
    errno = error;
    return text;
}

static void read_jaas_file(struct config *config)
{
    const char *options = getenv("KAFKA_OPTS"), *at = options ? strstr(options, JAAS_OPTION) : NULL;
    char path[PATH_BYTES_MAX];
    if (!at) return;
    at += strlen(JAAS_OPTION);
    at += *at == '='; /* Java's way to say "only this file" */
    (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(at, " \t\n"), at);
    config->jaas_file = read_secret_file(config, path);
    /* Only a warning: a node without SASL never needs the file, and one with SASL says what it lacks. */
    if (slice_is_null(config->jaas_file))
        (void)fprintf(stderr, "skiff: the JAAS file of KAFKA_OPTS, %s, is ignored: %s\n", path, strerror(errno));
}

bool secrets_read(struct config *config)
{
    struct slice dirs = config_log_dirs(config), first = SLICE_NULL;
    char path[PATH_BYTES_MAX];
    read_jaas_file(config);
    if (config_is_set(config, CONFIG_INITIAL_SCRAM_CREDENTIALS) || !str_split(&dirs, ',', &first)) return true;
    (void)snprintf(path, sizeof path, "%.*s/" FIRST_USERS_FILE, SLICE_ARG(str_trim(first)));
    if (access(path, F_OK) != 0) return true;
    struct slice users = read_secret_file(config, path);
    config->values[CONFIG_INITIAL_SCRAM_CREDENTIALS].text = users;
    return !slice_is_null(users) || refuse_start("%s cannot be read: %s: change its owner", path, strerror(errno));
}

static bool has_secrets(const struct config *config, const struct listeners *listeners)
{
    for (size_t i = 0; i < listeners->count; i++)
        if (listeners->items[i].protocol != PROTOCOL_PLAINTEXT) return true;
    const char *of_registry = config_text(config, CONFIG_SCHEMA_REGISTRY_SECURITY_PROTOCOL);
    if (of_registry && protocol_find(slice_str(of_registry)) != PROTOCOL_PLAINTEXT) return true;
    return listeners->of_controllers.protocol != PROTOCOL_PLAINTEXT || config_flag(config, CONFIG_ADMIN_HTTP_TLS) ||
           config->values[CONFIG_INITIAL_SCRAM_CREDENTIALS].text.n || config->values[CONFIG_DELEGATION_TOKEN_SECRET_KEY].text.n;
}

void secrets_keep_out_of_dumps(const struct config *config, const struct listeners *listeners)
{
    if (!has_secrets(config, listeners)) return;
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    /* The kernel ignores that limit if it pipes dumps to a program. PR_SET_DUMPABLE would also hide the node from `skiff doctor`. */
    int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (fd < 0) return;
    if (write(fd, "0", 1) != 1) (void)fputs("skiff: a core dump of this node may hold its secrets\n", stderr);
    (void)close(fd);
}

/* Whether Skiff will start with the node's config, and obey it. This runs the server's own checks, so that the two cannot differ. */
#include "broker/cli/migrate/migration_internal.h"
#include "broker/process/config_check.h"
#include "broker/process/server_options.h"
#include "common/config/review.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/str.h"
#include "controller/security/node_security.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define START_ERROR_PREFIX "skiff: "
#define START_ERROR_MAX    4096

static void note_start_line(void *context, enum log_level, const char *, const char *text) { findings_remark(context, "%s", text); }

/* The command has shown these when it read the file. */
static void skip_config_warning(void *, const char *) {}

/* The server refuses directories that are still Kafka's, so it is shown only the folder that its metadata will get. It then also takes the
 * node for a new one, which may have no setting that is not obeyed. */
static bool passes_server_checks(struct migration *migration, struct config *config)
{
    struct server_options options = {.file = migration->config_path};
    struct logger logger = {LOG_WARN, note_start_line, &migration->findings};
    if (!server_options_read(config, &options)) return false;
    config->values[CONFIG_LOG_DIRS] = (struct config_value){.text = slice_str(migration->node_dirs.controller), .is_set = true};
    config->values[CONFIG_METADATA_LOG_DIR] = config->values[CONFIG_LOG_DIRS];
    return config_check(config, &logger);
}

/* The server writes its error to stderr, and the report needs it. NULL: there is none. */
static const char *catch_start_error(struct migration *migration, struct config *config)
{
    int ends[2];
    if (os_pipe(ends) != 0) return strerror(errno);
    int kept = dup(STDERR_FILENO);
    if (kept >= 0) (void)dup2(ends[1], STDERR_FILENO);
    bool is_good = passes_server_checks(migration, config);
    if (kept >= 0) {
        (void)dup2(kept, STDERR_FILENO);
        (void)close(kept);
    }
    char *text = arena_calloc(&migration->arena, START_ERROR_MAX + 1, 1);
    ssize_t size = read(ends[0], text, START_ERROR_MAX);
    (void)close(ends[0]);
    (void)close(ends[1]);
    if (size > 0) text[size - 1] = '\0'; /* the newline */
    if (is_good) return NULL;
    return str_begins_with(slice_str(text), START_ERROR_PREFIX) ? text + strlen(START_ERROR_PREFIX) : text;
}

/* Keystores that were set with kafka-configs.sh replace those of the file. A node that cannot read them would serve the old certificate. */
static void check_stored_keystores(struct migration *migration, const struct config *config)
{
    const struct image_configs *stored = image_broker_configs(&migration->image, migration->raft.node_id);
    struct node_security_options options = {.config = config, .listeners = &migration->listeners, .image = &migration->image};
    char reason[CONFIG_LINE_MAX];
    if (!stored || stored->count == 0 || !config_has_role(config, "broker")) return;
    struct dynamic_config_change *changes = arena_calloc(&migration->arena, stored->count, sizeof *changes);
    for (uint32_t i = 0; i < stored->count; i++)
        changes[i] = (struct dynamic_config_change){.name = slice_str(stored->items[i].name), .value = slice_str(stored->items[i].value)};
    struct node_security *security = node_security_create(migration->env, &options, reason);
    if (!security || !node_security_check_stores(security, false, changes, stored->count, reason))
        findings_refuse(&migration->findings, "a stored setting of this broker must be changed first (kafka-configs.sh): %s", reason);
    node_security_destroy(security);
}

void start_check_config(struct migration *migration)
{
    struct config *config = mem_alloc(sizeof *config);
    config_init(config, skip_config_warning, NULL);
    const char *error = catch_start_error(migration, config);
    if (error)
        findings_refuse(&migration->findings, "Skiff cannot run with %s: %s", migration->config_path, error);
    else
        check_stored_keystores(migration, config);
    /* The server stops at the first of these. */
    for (const struct config_finding *each = config->findings; error && each; each = each->next)
        if (each->kind >= CONFIG_IGNORED && !str_begins_with(slice_str(error), each->text))
            findings_refuse(&migration->findings, "Skiff cannot run with %s: %s; %s", migration->config_path, each->text, each->advice);
    config_deinit(config);
    mem_free(config);
}

/* `skiff cluster bundle`: collects what a bug report needs in one archive. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/bundle/redact.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/progress.h"
#include "broker/cli/command/subcommand.h"
#include "broker/cli/command/table.h"
#include "broker/cli/command/units.h"
#include "broker/client/credentials.h"
#include "common/io/io.h"
#include "common/str.h"
#include "common/version.h"
#include "proto/records/compression.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#define PART_SECONDS   30
#define PART_BYTES_MAX (16 << 20)
#define LOGS_MAX       32
#define TAR_BLOCK      512
#define FOLDER         "skiff-bundle/"

/* None of these prints a record or a stored password. */
static const struct bundle_part {
    const char *file, *arguments;
} BUNDLE_PARTS[] = {
    {"doctor.txt", "doctor"},
    {"nodes.txt", "node list"},
    {"quorum.txt", "quorum status"},
    {"features.txt", "features describe"},
    {"topics.txt", "topics --describe"},
    {"deleted-topics.txt", "topic deleted"},
    {"log-dirs.json", "log-dirs --describe --json"},
    {"reassignments.txt", "reassign-partitions --list"},
    {"groups.txt", "consumer-groups --describe --all-groups --state --verbose"},
    {"group-offsets.txt", "consumer-groups --describe --all-groups"},
    {"transactions.txt", "transactions list"},
    {"links.txt", "link list"},
    {"connections.txt", "cluster connections"},
    {"quotas.yaml", "export --only quotas"},
    {"acls.yaml", "export --only acls"},
};

struct bundle {
    struct tool tool;
    struct cli_texts logs;
    struct writer archive; /* tar */
    struct names index, missing;
};

/* ---- the archive ---- */

static void add_tar_member(struct writer *archive, const char *name, struct slice bytes)
{
    enum { MODE_AT = 100, SIZE_AT = 124, TIME_AT = 136, SUM_AT = 148, TYPE_AT = 156, MAGIC_AT = 257 };
    char header[TAR_BLOCK] = "";
    unsigned sum = 0;
    (void)snprintf(header, MODE_AT, FOLDER "%s", name);
    (void)snprintf(header + MODE_AT, SIZE_AT - MODE_AT, "0000600%c0000000%c0000000", 0, 0);
    (void)snprintf(header + SIZE_AT, TIME_AT - SIZE_AT, "%011o", (unsigned)bytes.n);
    (void)snprintf(header + TIME_AT, SUM_AT - TIME_AT, "%011o", (unsigned)time(NULL));
    (void)snprintf(header + MAGIC_AT, sizeof header - MAGIC_AT, "ustar%c00", 0);
    memset(header + SUM_AT, ' ', TYPE_AT - SUM_AT);
    header[TYPE_AT] = '0';
    for (size_t i = 0; i < sizeof header; i++) sum += (uint8_t)header[i];
    (void)snprintf(header + SUM_AT, TYPE_AT - SUM_AT, "%06o", sum & 0777777);
    writer_bytes(archive, slice_make(header, sizeof header));
    writer_bytes(archive, bytes);
    size_t padding = (TAR_BLOCK - bytes.n % TAR_BLOCK) % TAR_BLOCK;
    memset(writer_reserve(archive, padding), 0, padding);
}

/* `failure` is NULL, or why the text is missing or incomplete. */
static void add_bundle_file(struct bundle *bundle, const char *name, const char *source, struct slice text, const char *failure)
{
    const struct credentials *own = credentials_get();
    LOCAL_WRITER(redacted, 0);
    redact_text(text, own ? own->login.password : NULL, &redacted);
    if (text.n) add_tar_member(&bundle->archive, name, writer_slice(&redacted));
    NAMES_ADD(&bundle->index, "%-24s %s%s%s\n", name, source, failure ? ": " : "", failure ? failure : "");
    if (failure) names_add(&bundle->missing, name);
}

/* ---- the parts ---- */

static void add_command_output(struct bundle *bundle, const char *name, const char *words)
{
    struct tool *tool = &bundle->tool;
    struct names arguments = names_split(tool->arena, words, ' ');
    NAMES_ADD(&arguments, "--bootstrap-server=%s", tool->bootstrap.addresses);
    if (tool->bootstrap.config_path) NAMES_ADD(&arguments, "--command-config=%s", tool->bootstrap.config_path);
    struct subcommand child = {arguments.at, arguments.count, PART_SECONDS, PART_BYTES_MAX, .takes_errors = true};
    struct progress *progress = progress_begin("collecting %s", name);
    subcommand_run(&child, tool->arena);
    progress_end(progress);
    const char *failure = child.status < 0 ? TEXT_OF(tool->arena, "cut off at %d s or %d MiB", PART_SECONDS, PART_BYTES_MAX >> 20)
                                           : TEXT_OF(tool->arena, "status %d", child.status);
    bool is_verdict = child.status > 0 && strcmp(words, "doctor") == 0;
    add_bundle_file(bundle, name, TEXT_OF(tool->arena, "skiff %s", words), slice_str(child.output),
                    child.status && !is_verdict ? failure : NULL);
}

struct metrics_download {
    struct env_download download;
    struct bundle *bundle;
    struct io *io;
    const char *name;
};

static void on_metrics_downloaded(struct env_download *download, struct slice body, const char *reason, int64_t)
{
    struct metrics_download *job = CONTAINER_OF(download, struct metrics_download, download);
    add_bundle_file(job->bundle, job->name, download->url, slice_is_null(body) ? SLICE_LITERAL("") : body,
                    slice_is_null(body) ? reason : NULL);
    io_stop(job->io);
}

/* "" if the node does not tell. */
static struct slice read_node_setting(struct tool *tool, int32_t id, const char *key)
{
    struct slice value;
    (void)admin_read_setting(tool->client, id, CONFIG_RESOURCE_BROKER, arena_printf(tool->arena, "%d", id), key, &value);
    return value.p ? value : SLICE_LITERAL("");
}

static void add_node_metrics(struct bundle *bundle, const struct client_node *node)
{
    struct arena *arena = bundle->tool.arena;
    const struct credentials *own = credentials_get();
    const char *name = TEXT_OF(arena, "node-%d-metrics.txt", node->id);
    struct slice host;
    uint16_t port = 0;
    if (!str_parse_host_port(read_node_setting(&bundle->tool, node->id, "admin.http.listener"), &host, &port) || !port) {
        add_bundle_file(bundle, name, "/metrics", SLICE_LITERAL(""), "the node shows no admin.http.listener with a fixed port");
        return;
    }
    bool has_tls = slice_equal_str(read_node_setting(&bundle->tool, node->id, "admin.http.tls"), "true");
    struct logger logger = io_stderr_logger(LOG_ERROR);
    struct metrics_download job = {{.bytes_max = PART_BYTES_MAX, .done = on_metrics_downloaded}, bundle, io_create(&logger), name};
    job.download.url = TEXT_OF(arena, "http%s://%s/metrics", has_tls ? "s" : "", client_address_text(arena, slice_str(node->host), port));
    if (own && own->has_tls) job.download.trust = own->tls;
    env_download(io_env(job.io), &job.download);
    io_run(job.io);
    io_destroy(job.io);
}

/* The end of a log has the events that matter. Its first line would be cut, and could begin inside a secret. */
static bool add_log_file(struct bundle *bundle, size_t index)
{
    const char *path = bundle->logs.at[index];
    LOCAL_WRITER(bytes, 0);
    FILE *file = fopen(strcmp(path, "-") == 0 ? "/dev/stdin" : path, "re");
    bool is_cut = file && fseek(file, -PART_BYTES_MAX, SEEK_END) == 0;
    int error = file ? text_file_drain(file, PART_BYTES_MAX, &bytes) : errno;
    struct slice text = writer_slice(&bytes), first;
    if (is_cut && memchr(text.p, '\n', text.n)) (void)str_split(&text, '\n', &first);
    if (!error)
        add_bundle_file(bundle, TEXT_OF(bundle->tool.arena, "log-%zu.txt", index + 1), path, text,
                        !is_cut && text.n > PART_BYTES_MAX ? "only its first 16 MiB" : NULL);
    return !error || TOOL_FAIL(&bundle->tool, "cannot read %s: %s", path, strerror(error));
}

static void add_bundle_index(struct bundle *bundle)
{
    struct tool *tool = &bundle->tool;
    struct utsname system = {0};
    (void)uname(&system);
    struct slice text = arena_printf(tool->arena, "Cluster %.*s at %s, collected %s by skiff %s on %s %s %s.\n\n%s",
                                     SLICE_ARG(client_cluster_id(tool->client)), tool->bootstrap.addresses,
                                     units_time_text(tool->arena, (int64_t)time(NULL) * 1000), SKIFF_VERSION, system.sysname,
                                     system.release, system.machine, names_join(&bundle->index, ""));
    add_bundle_file(bundle, "README.txt", "", text, NULL);
}

static bool collect_bundle(struct bundle *bundle)
{
    struct tool *tool = &bundle->tool;
    for (size_t i = 0; i < bundle->logs.count; i++)
        if (!add_log_file(bundle, i)) return false;
    for (size_t i = 0; i < ARRAY_COUNT(BUNDLE_PARTS); i++) add_command_output(bundle, BUNDLE_PARTS[i].file, BUNDLE_PARTS[i].arguments);
    struct ids nodes = tool_node_ids(tool);
    for (int32_t i = 0; i < nodes.count; i++) {
        add_command_output(bundle, TEXT_OF(tool->arena, "node-%d-settings.txt", nodes.at[i]),
                           TEXT_OF(tool->arena, "configs --describe --all --broker %d", nodes.at[i]));
        add_node_metrics(bundle, client_find_node(tool->client, nodes.at[i]));
    }
    add_bundle_index(bundle);
    memset(writer_reserve(&bundle->archive, (size_t)2 * TAR_BLOCK), 0, (size_t)2 * TAR_BLOCK);
    return true;
}

/* ---- the command ---- */

static void report_bundle(struct bundle *bundle, const char *path, size_t size)
{
    struct tool *tool = &bundle->tool;
    if (bundle->missing.count)
        cli_note(&tool->command, "missing or incomplete: %s; its README.txt says why", names_join(&bundle->missing, ", "));
    tool_print(tool, "Wrote %s (%.*s). It has names and addresses, but no records and no passwords.\n", path,
               SLICE_ARG(table_bytes(tool->arena, (int64_t)size)));
    if (!bundle->logs.count) tool_print(tool, "It has no logs of the nodes: --log FILE adds one.\n");
    if (!tool->is_json) return;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "file", slice_str(path));
    json_put_number(&tool->json, "bytes", (int64_t)size);
    json_put_texts(&tool->json, "incomplete", bundle->missing.at, bundle->missing.count);
    json_end(&tool->json);
}

static bool save_bundle(struct bundle *bundle, const char *path)
{
    LOCAL_WRITER(packed, 0);
    enum err err = compression_compress(COMPRESSION_GZIP, writer_slice(&bundle->archive), &packed);
    ASSERT(err == ERR_OK);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    size_t size = writer_size(&packed);
    int error = file && fwrite(writer_slice(&packed).p, 1, size, file) == size ? 0 : errno;
    if (file && fclose(file) != 0 && !error) error = errno;
    if (error && fd >= 0) (void)unlink(path);
    if (!error) report_bundle(bundle, path, size);
    return !error || TOOL_FAIL(&bundle->tool, "cannot write %s: %s", path, strerror(error));
}

static bool make_bundle(struct tool *tool)
{
    struct bundle *bundle = CONTAINER_OF(tool, struct bundle, tool);
    char name[64];
    (void)strftime(name, sizeof name, "skiff-bundle-%Y%m%d-%H%M%S.tar.gz", gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
    const char *path = tool->command.word_count ? tool->command.words[0] : name;
    if (bundle->logs.count > LOGS_MAX) return TOOL_MISUSED(tool, "a bundle takes up to %d logs, not %zu", LOGS_MAX, bundle->logs.count);
    if (access(path, F_OK) == 0) return TOOL_FAIL(tool, "%s exists: name a new file", path);
    bundle->index.arena = bundle->missing.arena = tool->arena;
    bool is_saved = tool_connect(tool) && collect_bundle(bundle) && save_bundle(bundle, path);
    writer_deinit(&bundle->archive);
    return is_saved;
}

int verb_cluster_bundle(int argc, char **argv)
{
    struct bundle bundle = {.tool.bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT};
    const struct cli_option options[] = {
        {"--log", "FILE", "add the last 16 MiB of a node's log; may be repeated; - is stdin", .texts = &bundle.logs},
        VERB_OPTIONS(bundle.tool),
    };
    bundle.tool.command = (struct cli_command){.name = argv[0],
                                               .arguments = "[FILE]",
                                               .usage = "Writes a .tar.gz with the state, settings and metrics of the cluster. It has no\n"
                                                        "records. Passwords, keys and tokens are hidden, also in logs.\n",
                                               .example = "--log logs/server.log\nreport.tar.gz",
                                               TOOL_OPTION_TABLE(options)};
    return tool_run(&bundle.tool, argc, argv, make_bundle);
}

/* `skiff storage`, Kafka's kafka-storage.sh. A node needs no formatting: `format` only gives a new cluster the id that was asked for, and
 * never changes a directory that has data. */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/options.h"
#include "broker/process/config_file.h"
#include "broker/process/node_dirs.h"
#include "broker/process/secrets.h"
#include "common/array.h"
#include "common/base64.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"
#include "proto/auth/scram.h"

#include <stdio.h>
#include <sys/stat.h>

static const char USAGE[] = "usage: skiff storage random-uuid | format -t ID -c FILE | info -c FILE\n\n"
                            "A node needs no formatting. format only chooses the id of a new cluster; info shows whose data is there.\n";

#define PLAIN_ID_MAX 40 /* so many characters tell clusters apart in an object store */

struct storage_run {
    const struct cli_command *command;
    const char *file, *given_id;
    struct cli_texts users; /* --add-scram */
    char cluster_id[sizeof((struct log_dir_meta *)NULL)->cluster_id];
    struct env *env;
    struct config *config;
};

static int visit_storage(const struct storage_run *run, int (*visit)(const struct storage_run *run, const char *path))
{
    struct slice lists[] = {config_log_dirs(run->config), run->config->values[CONFIG_METADATA_LOG_DIR].text}, dir;
    char path[PATH_BYTES_MAX];
    int status = CLI_OK;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        while (status == CLI_OK && str_split(&lists[i], ',', &dir)) {
            (void)snprintf(path, sizeof path, "%.*s", SLICE_ARG(str_trim(dir)));
            if (*path) status = visit(run, path);
        }
    return status;
}

static int describe_storage(const struct storage_run *run, const char *path)
{
    struct log_dir_meta meta;
    if (node_dirs_read_meta(run->env, path, &meta))
        (void)printf("%s: node.id=%d, cluster.id=%s\n", path, meta.node_id, meta.cluster_id);
    else
        (void)printf("%s: no readable %s; the first start of the node writes it\n", path, CHECKPOINT_META);
    return CLI_OK;
}

static int check_storage_id(const struct storage_run *run, const char *path)
{
    struct log_dir_meta meta;
    if (!node_dirs_read_meta(run->env, path, &meta) || !*meta.cluster_id || strcmp(meta.cluster_id, run->cluster_id) == 0 ||
        strcmp(meta.cluster_id, run->given_id) == 0)
        return CLI_OK;
    return cli_failed(run->command, "%s has the data of cluster %s, not of %s: give that id or leave the id out, or choose other log.dirs",
                      path, meta.cluster_id, run->cluster_id);
}

static void note_stored_entry(void *is_used, const char *name, bool is_directory)
{
    *(bool *)is_used |= is_directory ? strcmp(name, "lost+found") != 0 : strcmp(name, CHECKPOINT_META) == 0;
}

static int format_storage(const struct storage_run *run, const char *path)
{
    struct log_dir_meta meta = {.node_id = config_node_id(run->config), .directory_id = env_random_uuid(run->env), .broker_epoch = -1};
    bool is_used = false;
    memcpy(meta.cluster_id, run->cluster_id, sizeof run->cluster_id);
    LOCAL_WRITER(text, 256);
    log_dir_meta_write(&meta, &text);
    enum err err = env_mkdir(run->env, path);
    if (!err) err = env_list(run->env, path, note_stored_entry, &is_used);
    if (!err && (!is_used || MUTANT("cli_format_overwrites_meta")))
        err = file_replace_wait(run->env, path, CHECKPOINT_META, writer_slice(&text));
    if (err) return cli_failed(run->command, "cannot write to %s: %s: change its owner, or choose other log.dirs", path, err_text(err));
    (void)printf("Formatting %s: not needed, ok. %s%s.\n", path, is_used ? "It stays as it is" : "The cluster gets the id ",
                 is_used ? "" : run->cluster_id);
    return CLI_OK;
}

/* Text that meta.properties cannot hold as it is becomes a hash, which is the same on all nodes. */
static bool take_storage_name(struct storage_run *run)
{
    struct slice name = str_trim(slice_str(run->given_id));
    bool is_plain = name.n <= PLAIN_ID_MAX;
    for (size_t i = 0; i < name.n; i++) is_plain &= name.p[i] >= ' ' && name.p[i] < 0x7f && name.p[i] != '\\';
    if (is_plain) return snprintf(run->cluster_id, sizeof run->cluster_id, "%.*s", SLICE_ARG(name)) > 0;
    uuid_text(uuid_of_name(name), run->cluster_id);
    cli_note(run->command, "clients see the cluster id %s: an id stays as it is with up to 40 characters of ASCII and no backslash",
             run->cluster_id);
    return true;
}

/* 22 digits of base64 are 132 bits, and an id has 128. Ids in many tutorials have some of the last four set, which a node cannot store. */
static bool take_storage_id(struct storage_run *run)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    const size_t size = UUID_TEXT_SIZE - 1;
    if (strlen(run->given_id) != size || strspn(run->given_id, digits) != size) return take_storage_name(run);
    memcpy(run->cluster_id, run->given_id, UUID_TEXT_SIZE);
    run->cluster_id[size - 1] = digits[strcspn(digits, &run->given_id[size - 1]) & 0x30];
    if (strcmp(run->cluster_id, run->given_id) != 0)
        (void)fprintf(stderr, "Clients see the cluster id %s as %s, the usual spelling of the same 16 bytes.\n", run->given_id,
                      run->cluster_id);
    return true;
}

static void warn_unless_standalone(const struct storage_run *run)
{
    struct slice servers = run->config->values[CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].text, server;
    int count = 0;
    while (str_split(&servers, ',', &server)) count += str_trim(server).n > 0;
    if (count < 2) return;
    cli_note(run->command,
             "--standalone has no effect: to bootstrap a cluster, the node will wait for all %d controllers of "
             "controller.quorum.bootstrap.servers. Start them all, or name only this node there",
             count);
}

/* Returns NULL, or what is wrong. */
static const char *salt_first_users(const struct storage_run *run, struct writer *text)
{
    struct arena *arena = &run->config->arena;
    if (!crypto_load()) return CRYPTO_MISSING;
    for (size_t i = 0; i < run->users.count; i++) {
        struct slice rest = slice_str(run->users.at[i]);
        struct scram_user user;
        uint64_t random[] = {env_random64(run->env), env_random64(run->env), env_random64(run->env)};
        const char *wrong = scram_take_user(&rest, arena, &user);
        if (wrong || rest.n) return wrong ? wrong : "give the option once for each user";
        scram_salt_user(&user, (const uint8_t *)random, arena);
        writer_bytes(text, arena_printf(arena, "%s%s=[name=\"%.*s\",iterations=%d,salt=\"%s\",saltedpassword=\"%s\"]", i ? "," : "",
                                        scram_name(user.mechanism), SLICE_ARG(user.name), user.iterations,
                                        base64_encode(arena, BASE64_PADDED, user.salt).p,
                                        base64_encode(arena, BASE64_PADDED, user.salted_password).p));
    }
    return NULL;
}

static int store_first_users(const struct storage_run *run)
{
    struct slice dirs = config_log_dirs(run->config), first = SLICE_NULL;
    (void)str_split(&dirs, ',', &first);
    const char *path = (const char *)arena_printf(&run->config->arena, "%.*s", SLICE_ARG(str_trim(first))).p;
    LOCAL_WRITER(text, 256);
    const char *wrong = salt_first_users(run, &text);
    enum err err = wrong ? ERR_OK : env_mkdir(run->env, path);
    mode_t before = umask(077);
    if (!wrong && !err) err = file_replace_wait(run->env, path, FIRST_USERS_FILE, writer_slice(&text));
    (void)umask(before);
    if (wrong) return cli_failed(run->command, "--add-scram: %s", wrong);
    return err ? cli_failed(run->command, "cannot write to %s: %s: change its owner, or choose other log.dirs", path, err_text(err))
               : CLI_OK;
}

static int run_storage_verb(struct storage_run *run, const char *verb)
{
    bool is_format = strcmp(verb, "format") == 0;
    if (strcmp(verb, "random-uuid") == 0) {
        uuid_text(env_random_uuid(run->env), run->cluster_id);
        return puts(run->cluster_id) < 0 ? CLI_FAILED : CLI_OK;
    }
    if (!run->file) return cli_misused(run->command, "%s needs the config of the node: -c FILE", verb);
    if (!config_file_read(run->config, run->file) || !config_file_check_dirs(run->config)) return CLI_FAILED;
    if (config_finish(run->config)) return cli_failed(run->command, "%s", run->config->error);
    if (!is_format) return visit_storage(run, describe_storage);
    if (cli_has(run->command, "--standalone")) warn_unless_standalone(run);
    if (run->users.count && store_first_users(run)) return CLI_FAILED;
    if (!run->given_id) return puts("Formatting: not needed, ok.") < 0 ? CLI_FAILED : CLI_OK;
    if (!take_storage_id(run)) return cli_failed(run->command, "the cluster id is empty: random-uuid prints one");
    return visit_storage(run, check_storage_id) ? CLI_FAILED : visit_storage(run, format_storage);
}

static int run_storage_command(struct storage_run *run)
{
    struct logger logger = io_stderr_logger(LOG_WARN);
    struct io *io = io_create(&logger);
    run->env = io_env(io);
    run->config = mem_alloc(sizeof *run->config);
    config_init(run->config, NULL, NULL);
    int status = run_storage_verb(run, run->command->words[0]);
    config_deinit(run->config);
    mem_free(run->config);
    io_destroy(io);
    return status;
}

int command_storage(int argc, char **argv)
{
    struct storage_run run = {.users.at = mem_calloc((size_t)argc, sizeof(char *))};
    int status = CLI_OK;
    const struct cli_option options[] = {
        {"--config", "FILE", "the server.properties of the node", .text = &run.file, .letter = 'c'},
        {"--cluster-id", "ID", "the id that a new cluster gets", .text = &run.given_id, .letter = 't'},
        {"--add-scram", "USER", "a user of a new cluster: SCRAM-SHA-512=[name=admin,password=secret]", .texts = &run.users, .letter = 'S'},
        {"--ignore-formatted", NULL, "no effect: a directory of the same cluster is always accepted", .letter = 'g'},
        {"--standalone", NULL, "no effect: the config says which nodes bootstrap the cluster", .letter = 's'},
        {"--no-initial-controllers", NULL, "no effect, like --standalone", .letter = 'N'},
        {"--initial-controllers", "LIST", "no effect, like --standalone", .letter = 'I'},
        {"--release-version", "VERSION", "no effect: a new cluster has the newest features, or those of the setting initial.features",
         .letter = 'r'},
        {"--feature", "NAME=LEVEL", "no effect, like --release-version", .letter = 'f'},
    };
    struct cli_command command = {.name = "storage",
                                  .usage = USAGE,
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options),
                                  .dialect = CLI_KAFKA_ARGPARSE,
                                  .verbs = "random-uuid format info",
                                  .example = "format -t \"$(kafka-storage.sh random-uuid)\" -c config/server.properties"};
    run.command = &command;
    if (cli_parse(&command, argc, argv, &status)) status = run_storage_command(&run);
    mem_free(run.users.at);
    return status;
}

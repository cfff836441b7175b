#include "broker/process/config_file.h"

#include "broker/client/secret_sources.h"
#include "broker/process/data_place.h"
#include "broker/process/refuse.h"
#include "common/array.h"
#include "common/charset.h"
#include "common/config/properties.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/str.h"

#include <dirent.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SLIP_MAX       2          /* letters that are wrong, missing or too many */
#define NAME_MAX_BYTES 64         /* of a setting */
#define FILE_BYTES_MAX (8u << 20) /* more than config_load() takes, in the widest encoding, so that it refuses a file that is too large */

static void warn_of_file(struct config *config, const char *format, ...) PRINTF_LIKE(2, 3);
static void warn_of_file(struct config *config, const char *format, ...)
{
    char line[CONFIG_LINE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (config->on_warning) config->on_warning(config->user, line);
}

/* ---- the file ------------------------------------------------------------------------------------------------------ */

/* Writes one line: which file is missing, and which files are there. */
static bool explain_missing(const char *path)
{
    char directory[PATH_BYTES_MAX];
    const char *slash = strrchr(path, '/');
    bool is_absent = errno == ENOENT;
    (void)snprintf(directory, sizeof directory, "%.*s", slash ? (int)(slash - path + 1) : 1, slash ? path : ".");
    (void)fprintf(stderr, "skiff: cannot read the config %s: %s", path, strerror(errno));
    DIR *dir = opendir(directory);
    struct dirent *entry = NULL;
    int found = 0;
    while (is_absent && dir && (entry = readdir(dir))) {
        size_t n = strlen(entry->d_name);
        if (n < 11 || strcmp(entry->d_name + n - 11, ".properties") != 0) continue;
        (void)fprintf(stderr, "%s%s", found++ ? ", " : "; there is ", entry->d_name);
    }
    (void)fprintf(stderr, "\n");
    if (dir) (void)closedir(dir);
    return false;
}

static bool read_bytes(const char *path, struct writer *bytes)
{
    FILE *file = fopen(path, "re");
    size_t got = 0;
    if (!file) return explain_missing(path);
    for (char part[4096]; writer_size(bytes) < FILE_BYTES_MAX && (got = fread(part, 1, sizeof part, file)) > 0;)
        writer_bytes(bytes, slice_make(part, got));
    bool is_readable = !ferror(file);
    (void)fclose(file);
    return is_readable || refuse_start("cannot read the config %s: is it a file?", path);
}

static int line_of(struct slice text, size_t at)
{
    int line = 1;
    for (size_t i = 0; i < at; i++) line += text.p[i] == '\n';
    return line;
}

/* The position of the first byte that is not valid UTF-8. */
static size_t first_foreign(struct slice bytes)
{
    size_t at = 0;
    for (size_t n; at < bytes.n && (n = charset_utf8_size(bytes.p + at, bytes.n - at)) > 0;) at += n;
    return at;
}

static bool decode(struct config *config, const char *path, struct slice bytes, struct writer *text)
{
    enum charset charset = charset_decode(bytes, text);
    struct slice decoded = writer_slice(text);
    const uint8_t *zero = decoded.n ? memchr(decoded.p, 0, decoded.n) : NULL;
    if (charset == CHARSET_WINDOWS_1252)
        warn_of_file(config,
                     "%s:%d: this is not UTF-8: the file is read as Windows-1252; save it as UTF-8 to be sure of its umlauts and accents",
                     path, line_of(bytes, first_foreign(bytes)));
    if (!zero) return true;
    return refuse_start(
        "%s:%d: there are zero bytes: the file is damaged, or a part of it is UTF-16 (PowerShell's >> writes that): save all "
        "of it as UTF-8",
        path, line_of(decoded, (size_t)(zero - decoded.p)));
}

/* ---- what was meant otherwise -------------------------------------------------------------------------------------- */

struct reading {
    struct config *config;
    const char *path;
    int settings, known;
    char first[64]; /* the first name that is not known */
    bool is_strict, is_refused;
};

/* Whether an unknown name is probably a misspelt one of ours, and would do nothing. Other unknown names may be Kafka's. */
static bool is_slip(struct slice name)
{
    const struct setting *nearest = setting_nearest(config_table, CONFIG_COUNT, name);
    return nearest && str_distance(name, slice_str(nearest->name)) <= SLIP_MAX;
}

static void on_note(void *user, int line, const char *note)
{
    struct reading *reading = user;
    warn_of_file(reading->config, "%s:%d: %s", reading->path, line, note);
}

/* Finds a setting inside a value, as in "/data" + "num.partitions=3": then the line before it ends in a backslash. */
static const char *swallowed_setting(struct slice value)
{
    for (size_t i = 1; i < value.n && i < PATH_BYTES_MAX; i++) {
        if (value.p[i] != '=') continue;
        for (size_t start = i; start-- > 0 && i - start <= NAME_MAX_BYTES;) {
            const struct setting *setting = setting_find(config_table, CONFIG_COUNT, slice_make(value.p + start, i - start));
            if (setting && strchr(setting->name, '.')) return setting->name;
        }
    }
    return NULL;
}

static void look_at_property(struct reading *reading, const struct property *property)
{
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, property->key);
    const char *swallowed = NULL;
    reading->settings++;
    if (setting) reading->known++;
    if (!setting && !reading->first[0]) {
        struct slice shown = config_secret_in_key(property->key) ? SLICE_LITERAL("a secret without \"=\"") : property->key;
        (void)snprintf(reading->first, sizeof reading->first, "%.*s", SLICE_ARG(shown));
    }
    if (!setting && reading->is_strict && is_slip(property->key))
        reading->is_refused = !refuse_start("%s:%d: there is no setting %.*s; did you mean %s?", reading->path, property->line,
                                            SLICE_ARG(property->key), setting_nearest(config_table, CONFIG_COUNT, property->key)->name);
    if (!setting || setting->use != SETTING_USED) return;
    const char *slip = config_slip(property->value);
    if (slip) warn_of_file(reading->config, "%s:%d: %s: %s", reading->path, property->line, setting->name, slip);
    if ((swallowed = swallowed_setting(property->value)))
        warn_of_file(reading->config, "%s:%d: %s swallows %s from the next line: remove the backslash at the end of the line",
                     reading->path, property->line, setting->name, swallowed);
}

/* Refuses a file without any known setting. Otherwise the node would run on defaults, which is not what the file describes. */
static bool is_understood(const struct reading *reading)
{
    if (reading->known > 0) return true;
    if (reading->settings == 0)
        return refuse_start("%s has no settings: restore it, or start without a config for a single node on localhost:9092", reading->path);
    const struct setting *nearest = setting_nearest(config_table, CONFIG_COUNT, slice_str(reading->first));
    if (nearest) return refuse_start("%s: there is no setting %s; did you mean %s?", reading->path, reading->first, nearest->name);
    return refuse_start("%s: none of its %d settings is a broker's, the first is %s: is it a server.properties, NAME=VALUE on each line?",
                        reading->path, reading->settings, reading->first);
}

static bool look_through(struct config *config, const char *path, struct slice text, bool is_strict)
{
    struct reading reading = {.config = config, .path = path, .is_strict = is_strict};
    struct properties properties;
    struct property property;
    LOCAL_ARENA(arena, SIZE_MAX);
    properties_begin(&properties, text);
    properties.on_note = on_note;
    properties.user = &reading;
    for (struct arena_mark mark = arena_mark(&arena); properties_next(&properties, &arena, &property); arena_rewind(&arena, mark))
        look_at_property(&reading, &property);
    return !reading.is_refused && is_understood(&reading);
}

bool config_file_load(struct config *config, const char *path, bool is_strict)
{
    struct writer bytes, text;
    writer_init(&bytes, 4096);
    writer_init(&text, 4096);
    bool is_good = read_bytes(path, &bytes) && decode(config, path, writer_slice(&bytes), &text);
    if (is_good && config_load(config, path, writer_slice(&text))) is_good = refuse_start("%s", config->error);
    if (is_good) is_good = look_through(config, path, writer_slice(&text), is_strict);
    writer_deinit(&bytes);
    writer_deinit(&text);
    return is_good;
}

bool config_file_fill(struct config *config) { return config_fill(config, &system_reader) == ERR_OK || refuse_start("%s", config->error); }

int32_t config_file_node_id(const struct config *config)
{
    int64_t old_id = config_number(config, CONFIG_BROKER_ID);
    return old_id >= 0 ? (int32_t)old_id : config_node_id(config);
}

bool config_file_place_data(struct config *config, bool is_for_node)
{
    char assignment[PATH_BYTES_MAX + 16] = "log.dir=", *path = assignment + strlen(assignment);
    bool needs_no_place = !config_has_role(config, "broker") && config->values[CONFIG_METADATA_LOG_DIR].text.n > 0;
    if (config_log_dirs(config).n > 0) return true;
    if (!data_place_find_for_config(path, config_file_node_id(config))) return false;
    return (!is_for_node || needs_no_place || data_place_take_for_config(path)) && config_file_override(config, assignment);
}

bool config_file_read(struct config *config, const char *path)
{
    return config_file_load(config, path, false) && config_file_fill(config) && config_file_place_data(config, false);
}

bool config_file_peek(struct config *config, const char *path)
{
    struct writer bytes, text;
    struct stat status;
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode) || access(path, R_OK) != 0) return false;
    writer_init(&bytes, 4096);
    writer_init(&text, 4096);
    bool is_good = read_bytes(path, &bytes);
    (void)charset_decode(writer_slice(&bytes), &text);
    is_good = is_good && config_load(config, path, writer_slice(&text)) == ERR_OK;
    writer_deinit(&bytes);
    writer_deinit(&text);
    return is_good;
}

/* ---- overrides ----------------------------------------------------------------------------------------------------- */

/* Two names for one thing. If both are set, `stronger` counts. */
static const struct {
    enum config_key name, stronger;
} names[] = {
    {CONFIG_BROKER_ID, CONFIG_NODE_ID},
    {CONFIG_NODE_ID, CONFIG_BROKER_ID},
    {CONFIG_LOG_DIR, CONFIG_LOG_DIRS},
    {CONFIG_LOG_RETENTION_HOURS, CONFIG_LOG_RETENTION_MINUTES},
    {CONFIG_LOG_RETENTION_HOURS, CONFIG_LOG_RETENTION_MS},
    {CONFIG_LOG_RETENTION_MINUTES, CONFIG_LOG_RETENTION_MS},
    {CONFIG_LOG_ROLL_HOURS, CONFIG_LOG_ROLL_MS},
    {CONFIG_LOG_ROLL_JITTER_HOURS, CONFIG_LOG_ROLL_JITTER_MS},
};

static void forget_config(struct config *config, enum config_key key)
{
    char reason[SETTING_REASON_MAX];
    struct config_value value = {.text = slice_str(config_table[key].default_text)};
    if (slice_is_null(value.text) || setting_parse(&config_table[key], value.text, &value.number, reason)) config->values[key] = value;
}

static bool names_port(struct slice listeners, struct slice port)
{
    struct slice part, host;
    uint16_t number = 0;
    int64_t wanted = 0;
    while (str_split(&listeners, ',', &part))
        if (str_parse_host_port(str_trim(part), &host, &number) && str_parse_i64(port, &wanted) && number == wanted) return true;
    return false;
}

/* Refuses an override of one of Kafka's very old names if `listeners` is set, too. The old name would do nothing, and the node would listen
 * on another port than the one that was asked for. */
static bool check_old_name(const struct config *config, enum config_key key)
{
    bool is_advertised = key == CONFIG_ADVERTISED_PORT || key == CONFIG_ADVERTISED_HOST_NAME;
    enum config_key list = is_advertised ? CONFIG_ADVERTISED_LISTENERS : CONFIG_LISTENERS;
    if (!is_advertised && key != CONFIG_PORT && key != CONFIG_HOST_NAME) return true;
    if (!config_is_set(config, list)) return true;
    struct slice text = config->values[list].text, value = config->values[key].text;
    if ((key == CONFIG_PORT || key == CONFIG_ADVERTISED_PORT) && names_port(text, value)) return true;
    return refuse_start("--override %s=%.*s has no effect beside %s=%.*s: override %s instead", config_table[key].name, SLICE_ARG(value),
                        config_table[list].name, SLICE_ARG(text), config_table[list].name);
}

static bool override(struct config *config, const char *assignment)
{
    struct slice rest = slice_str(assignment), name;
    if (config_override(config, assignment)) return refuse_start("%s", config->error);
    (void)str_split(&rest, '=', &name);
    name = str_trim(name);
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, name);
    if (!setting)
        return !is_slip(name) || refuse_start("--override %.*s: there is no such setting; did you mean %s?", SLICE_ARG(name),
                                              setting_nearest(config_table, CONFIG_COUNT, name)->name);
    enum config_key key = (enum config_key)(setting - config_table);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (names[i].name == key) forget_config(config, names[i].stronger);
    return check_old_name(config, key);
}

bool config_file_override(struct config *config, const char *assignment)
{
    const char *value = strchr(assignment, '=');
    if (value && value[1] == '/') return override(config, assignment); /* the name of a file: its bytes must not change */
    LOCAL_WRITER(text, 256);
    (void)charset_decode(slice_str(assignment), &text);
    writer_u8(&text, 0);
    return override(config, (const char *)writer_slice(&text).p);
}

/* ---- directories --------------------------------------------------------------------------------------------------- */

/* Returns one text for one directory, even if it does not exist yet: links are followed as far as the path exists. On the heap. */
static char *canonical(struct slice dir)
{
    char resolved[PATH_BYTES_MAX] = "", *path = mem_strndup((const char *)dir.p, dir.n);
    struct slice part;
    size_t there = dir.n; /* so much of the path exists */
    while (there > 0 && !realpath(path, resolved)) {
        while (there > 0 && path[--there] != '/') {
        }
        path[there] = '\0';
    }
    LOCAL_WRITER(out, dir.n + 1);
    writer_bytes(&out, slice_str(there ? resolved : ""));
    for (struct slice rest = slice_make(dir.p + there, dir.n - there); str_split(&rest, '/', &part);) {
        if (part.n == 0 || slice_equal_str(part, ".")) continue;
        writer_u8(&out, '/');
        writer_bytes(&out, part);
    }
    mem_free(path);
    path = mem_strndup((const char *)writer_slice(&out).p, writer_size(&out));
    return path;
}

static bool is_config_listed(struct slice dirs, const char *path)
{
    bool is_found = false;
    for (struct slice dir; !is_found && str_split(&dirs, ',', &dir);) {
        char *other = canonical(str_trim(dir));
        is_found = strcmp(other, path) == 0;
        mem_free(other);
    }
    return is_found;
}

void config_file_unite_dirs(struct config *config)
{
    enum config_key key = config->values[CONFIG_LOG_DIRS].text.n > 0 ? CONFIG_LOG_DIRS : CONFIG_LOG_DIR;
    struct slice rest = config->values[key].text, dir;
    bool is_repeated = false;
    LOCAL_WRITER(once, rest.n + 1);
    while (str_split(&rest, ',', &dir)) {
        char *path = canonical(dir = str_trim(dir));
        bool is_known = dir.n > 0 && is_config_listed(writer_slice(&once), path);
        mem_free(path);
        is_repeated |= is_known;
        if (is_known || dir.n == 0) continue;
        if (writer_size(&once)) writer_u8(&once, ',');
        writer_bytes(&once, dir);
    }
    if (is_repeated) config->values[key].text = arena_printf(&config->arena, "%.*s", SLICE_ARG(writer_slice(&once)));
}

static const char *doubt_dir(struct slice path)
{
    for (size_t i = 0; i < path.n; i++)
        if (path.p[i] < ' ') return "it has a control character: write \\\\ for a backslash";
    if (path.p[0] == '~') return "only a shell knows what ~ is: write the whole path";
    if (memchr(path.p, '"', path.n) || path.p[0] == '\'') return "leave out the quotes";
    if (memchr(path.p, '$', path.n) || memchr(path.p, '<', path.n) || memchr(path.p, '{', path.n))
        return "a placeholder that nothing has filled in: put the real path there";
    if (path.n > 1 && path.p[1] == ':') return "this is a path of Windows";
    if (config_slip(path)) return config_slip(path);
    if (memchr(path.p, ';', path.n)) return "directories are separated by commas";
    if (path.n > 7 && memcmp(path.p, "file://", 7) == 0) return "give a path, not a URL";
    return swallowed_setting(path) ? "the next line was taken into it: remove the backslash at the end of the line" : NULL;
}

/* The byte of Windows-1252 for the UTF-8 character at `text`, or '?'. */
static char legacy_byte(struct slice text)
{
    for (unsigned byte = 0x80; byte < 0x100; byte++) {
        uint8_t one = (uint8_t)byte;
        LOCAL_WRITER(decoded, 4);
        (void)charset_decode(slice_make(&one, 1), &decoded);
        bool is_same = slice_equal(writer_slice(&decoded), text);
        if (is_same) return (char)one;
    }
    return '?';
}

/* Older versions did not decode the config, and named a directory by the very bytes of the file. Such a directory must not be overlooked,
 * or its data would be missing without a word. */
static bool has_legacy_name(struct slice dir)
{
    char path[PATH_BYTES_MAX];
    size_t n = 0;
    bool is_ascii = true;
    for (size_t at = 0, size; at < dir.n && n < sizeof path - 1; at += size) {
        size = charset_utf8_size(dir.p + at, dir.n - at);
        if (size == 0) return false; /* it is named by its bytes */
        path[n] = (char)dir.p[at];
        if (size > 1) path[n] = legacy_byte(slice_make(dir.p + at, size));
        n++;
        is_ascii &= size == 1;
    }
    path[n] = '\0';
    return !is_ascii && access(path, F_OK) == 0;
}

static bool check_dirs(const struct config *config, enum config_key key)
{
    struct slice rest = config->values[key].text, dir;
    char path[PATH_BYTES_MAX];
    while (str_split(&rest, ',', &dir)) {
        dir = str_trim(dir);
        (void)snprintf(path, sizeof path, "%.*s", SLICE_ARG(dir));
        if (dir.n == 0 || access(path, F_OK) == 0) continue;
        if (has_legacy_name(dir))
            return refuse_start("%s: there is a directory %s, but its name is in Windows-1252: rename it to UTF-8", config_table[key].name,
                                path);
        const char *doubt = doubt_dir(dir);
        for (char *c = path; *c; c++)
            if ((uint8_t)*c < ' ') *c = '?'; /* the message is one line */
        if (doubt) return refuse_start("%s: there is no directory %s, and it is not made: %s", config_table[key].name, path, doubt);
    }
    return true;
}

bool config_file_check_dirs(const struct config *config)
{
    bool has_list = config->values[CONFIG_LOG_DIRS].text.n > 0;
    return check_dirs(config, has_list ? CONFIG_LOG_DIRS : CONFIG_LOG_DIR) && check_dirs(config, CONFIG_METADATA_LOG_DIR);
}

/* Makes calls to a real store, one for each line of its input, and prints a line for each: the error's name, and the result or the reason.
 *
 *   store-call URL [endpoint=URL] [region=NAME] [key=ID] [secret=SECRET] [threads=N] [style=NAME] [encryption=NAME] [kms=ID]
 *              [class=NAME]
 *
 *   put KEY TEXT     get KEY [POSITION SIZE]     delete KEY     list PREFIX [AFTER]     (`more` ends a list that goes on)
 *   create KEY TEXT     replace KEY TEXT     a put if there is no such object, or if it is as the last get has found it
 *   upload KEY FILE [CRC]    download KEY SIZE PIECE-SIZE       the CRC in place of the bytes
 *   probe KEY TEXT   a put with a wrong checksum      checksum KEY     the one that the store keeps, or `none`
 *   facts            what the last call has learnt: `versions`, `no-conditions`
 *   &put ...         begins any call in the background queue, and does not wait for it
 *   cancel           all of those
 *   place            where the objects of S3 are, and STS; asks nobody */
#include "common/checked.h"
#include "common/store/aws_internal.h"
#include "common/str.h"
#include "tests/system/store/store_rig.h"

#include <stdlib.h>

#define WORDS_MAX      4
#define BACKGROUND_MAX 16

struct driver {
    struct rig rig;
    struct store_options options;
    struct rig_call background[BACKGROUND_MAX];
    size_t background_count;
    char version[STORE_VERSION_MAX]; /* from the last get */
    struct store_facts facts;
};

static const char *const ERR_NAMES[] = {
#define ERR(name, text) #name,
#include "common/err.def"
#undef ERR
};

static int64_t number_in(const char *word)
{
    int64_t number = 0;
    bool is_number = str_parse_i64(slice_str(word), &number);
    ASSERT(is_number);
    return number;
}

static uint32_t crc_of_file(struct env *env, struct env_piece whole)
{
    static uint8_t piece[1 << 18];
    uint32_t crc = 0;
    size_t got = 0;
    for (int64_t at = 0; at < whole.length; at += (int64_t)got) {
        enum err err = env_pread_wait(env, whole.file, piece, sizeof piece, at, &got);
        ASSERT(!err && got > 0);
        crc = crc32c_extend(crc, slice_make(piece, got));
    }
    return crc;
}

static struct store_call parse_call(struct env *env, const char *verb, const char *first, const char *second)
{
    struct store_call call = {.verb = STORE_PUT, .is_probe = strcmp(verb, "probe") == 0};
    if (strcmp(verb, "create") == 0) call.condition = STORE_IF_ABSENT;
    if (strcmp(verb, "replace") == 0) call.condition = STORE_IF_UNCHANGED;
    if (strcmp(verb, "put") == 0 || call.is_probe || call.condition != STORE_ALWAYS) {
        call.body = env_piece_buf(buf_copy(slice_str(first)));
        call.crc = crc32c(slice_str(first));
    } else if (strcmp(verb, "upload") == 0) {
        bool is_open =
            env_open(env, first, ENV_OPEN_READ, &call.body.file) == ERR_OK && env_file_size(call.body.file, &call.body.length) == ERR_OK;
        ASSERT(is_open);
        call.crc = *second ? (uint32_t)number_in(second) : crc_of_file(env, call.body);
    } else if (strcmp(verb, "get") == 0) {
        call = (struct store_call){.verb = STORE_GET, .is_whole = true, .size = 1 << 20};
        if (*first) call = (struct store_call){.verb = STORE_GET, .position = number_in(first), .size = number_in(second)};
    } else if (strcmp(verb, "checksum") == 0) {
        call = (struct store_call){.verb = STORE_GET, .wants_checksum = true};
    } else {
        ASSERT(strcmp(verb, "list") == 0 || strcmp(verb, "delete") == 0);
        call.verb = verb[0] == 'l' ? STORE_LIST : STORE_DELETE;
        (void)snprintf(call.after, sizeof call.after, "%s", first);
    }
    return call;
}

static void print_answer(struct rig_call *made)
{
    struct store_call *call = &made->call;
    printf("%s %s", ERR_NAMES[made->err], call->reason);
    for (size_t i = 0; call->bytes && i < call->bytes->size; i++) putchar(call->bytes->data[i] == '\n' ? ' ' : call->bytes->data[i]);
    if (call->verb == STORE_PUT && !made->err) printf("%u", call->crc);
    if (call->wants_checksum && !made->err) printf(call->facts.has_checksum ? "%u" : "none", call->facts.checksum);
    puts(call->has_more ? "more" : "");
    buf_unref(call->bytes);
}

static void run_call(struct driver *driver, const char *const *words)
{
    bool is_awaited = words[0][0] != '&';
    ASSERT(driver->background_count < BACKGROUND_MAX);
    struct rig_call awaited, *made = is_awaited ? &awaited : &driver->background[driver->background_count++];
    struct store_call call = parse_call(driver->rig.env, words[0] + !is_awaited, words[2], words[3]);
    call.is_awaited = is_awaited;
    memcpy(call.version, driver->version, sizeof call.version);
    rig_begin(&driver->rig, made, words[1], call);
    buf_unref(call.body.buf);
    env_file_unref(call.body.file);
    if (is_awaited) (void)rig_await(made);
    if (is_awaited) driver->facts = made->call.facts;
    if (is_awaited && call.verb == STORE_GET) memcpy(driver->version, made->call.version, sizeof driver->version);
    if (is_awaited)
        print_answer(made);
    else
        puts("OK");
}

static void download_in_pieces(struct rig *rig, const char *key, int64_t size, int64_t piece_size)
{
    struct rig_call get = {0};
    uint32_t crc = 0;
    for (int64_t at = 0; at < size; at += piece_size) {
        struct store_call call = {.verb = STORE_GET, .position = at, .size = min_i64(piece_size, size - at), .bytes = get.call.bytes};
        if (rig_run(rig, &get, key, call) != ERR_OK) {
            print_answer(&get);
            return;
        }
        crc = crc32c_combine(crc, get.call.crc, (size_t)call.size);
    }
    printf("OK %u\n", crc);
    buf_unref(get.call.bytes);
}

static void cancel_background(struct driver *driver)
{
    while (driver->background_count > 0) {
        struct store_call *call = &driver->background[--driver->background_count].call;
        store_cancel(driver->rig.store, call);
        buf_unref(call->bytes);
    }
}

static void print_place(const struct store_options *options)
{
    char reason[STORE_REASON_MAX];
    struct arena arena;
    struct s3_place place;
    arena_init(&arena, AWS_ARENA_BYTES);
    enum err err = s3_place_find(&arena, options, &place, reason);
    ASSERT(!err);
    printf("OK %s%s/%s %s %s\n", place.origin, place.bucket_path, place.prefix, place.region, aws_sts_url(&arena, place.region));
    arena_deinit(&arena);
}

static void run_line(struct driver *driver, char *line)
{
    const char *words[WORDS_MAX];
    for (size_t i = 0; i < WORDS_MAX; i++) words[i] = line ? strsep(&line, " \n") : "";
    if (strcmp(words[0], "download") == 0) {
        download_in_pieces(&driver->rig, words[1], number_in(words[2]), number_in(words[3]));
    } else if (strcmp(words[0], "cancel") == 0) {
        cancel_background(driver);
        puts("OK");
    } else if (strcmp(words[0], "facts") == 0) {
        printf("OK%s%s\n", driver->facts.is_versioned ? " versions" : "", driver->facts.lacks_conditions ? " no-conditions" : "");
    } else if (strcmp(words[0], "place") == 0) {
        print_place(&driver->options);
    } else {
        run_call(driver, words);
    }
}

static const char *find_argument(char **arguments, const char *name)
{
    for (; *arguments; arguments++)
        if (strncmp(*arguments, name, strlen(name)) == 0) return *arguments + strlen(name);
    return NULL;
}

int main(int count, char **arguments)
{
    static struct driver driver;
    char reason[STORE_REASON_MAX], line[1024];
    const char *threads = find_argument(arguments, "threads=");
    driver.options = (struct store_options){.url = count > 1 ? arguments[1] : NULL,
                                            .endpoint = find_argument(arguments, "endpoint="),
                                            .region = find_argument(arguments, "region="),
                                            .access_key_id = find_argument(arguments, "key="),
                                            .secret_key = find_argument(arguments, "secret="),
                                            .addressing_style = find_argument(arguments, "style="),
                                            .encryption = find_argument(arguments, "encryption="),
                                            .kms_key_id = find_argument(arguments, "kms="),
                                            .storage_class = find_argument(arguments, "class="),
                                            .awaited_max = 1,
                                            .background_max = threads ? (uint32_t)number_in(threads) : 2};
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    bool is_open = rig_open(&driver.rig, &driver.options, reason);
    while (fgets(line, sizeof line, stdin)) {
        if (is_open)
            run_line(&driver, line);
        else
            printf("UNOPENED %s\n", reason);
    }
    cancel_background(&driver);
    rig_close(&driver.rig);
    return 0;
}

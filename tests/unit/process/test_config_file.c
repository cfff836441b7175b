/* What `skiff server` makes of a file and of overrides (broker/process/config_file.h). */
#include "broker/process/config_file.h"
#include "broker/process/server_options.h"
#include "common/config/listeners.h"
#include "common/mem.h"
#include "tests/support/suite.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct fixture {
    struct config config;
    char path[32], stderr_path[32];
    char warnings[4096], complaint[1024];
};

static void on_warning(void *user, const char *line)
{
    struct fixture *f = user;
    size_t n = strlen(f->warnings);
    (void)snprintf(f->warnings + n, sizeof f->warnings - n, "%s\n", line);
}

static void write_file(const char *path, const char *bytes, size_t size)
{
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(bytes, 1, size, file), size);
    ck_assert_int_eq(fclose(file), 0);
}

static struct fixture *begin(void)
{
    struct fixture *f = mem_alloc(sizeof *f);
    (void)snprintf(f->path, sizeof f->path, "/tmp/skiff-test-XXXXXX");
    (void)snprintf(f->stderr_path, sizeof f->stderr_path, "/tmp/skiff-test-XXXXXX");
    int file = mkstemp(f->path), complaints = mkstemp(f->stderr_path);
    ck_assert(file >= 0 && complaints >= 0);
    ck_assert_int_ge(dup2(complaints, STDERR_FILENO), 0);
    (void)close(file), (void)close(complaints);
    config_init(&f->config, on_warning, f);
    return f;
}

static void read_complaint(struct fixture *f)
{
    FILE *file = fopen(f->stderr_path, "r");
    ck_assert_ptr_nonnull(file);
    f->complaint[fread(f->complaint, 1, sizeof f->complaint - 1, file)] = '\0';
    (void)fclose(file);
}

static void end(struct fixture *f)
{
    (void)unlink(f->path), (void)unlink(f->stderr_path);
    config_deinit(&f->config);
    mem_free(f);
}

#define BYTES(text) (text), sizeof(text) - 1

static const struct {
    const char *bytes;
    size_t size;
    const char *rack, *warning;
} saved[] = {
    {BYTES("broker.rack=M\xc3\xbcnchen\nnode.id=7"), "M\xc3\xbcnchen", ""},
    {BYTES("broker.rack=M\xfcnchen\nnode.id=7"), "M\xc3\xbcnchen", ":1: this is not UTF-8: the file is read as Windows-1252"},
    {BYTES("# a\n#b \x96\nbroker.rack=x\nnode.id=7"), "x", ":2: this is not UTF-8"},
    {BYTES("\xff\xfe"
           "b\0r\0o\0k\0e\0r\0.\0r\0a\0c\0k\0=\0\xfc\0\r\0\n\0n\0o\0d\0e\0.\0i\0d\0=\0007\0\r\0\n\0"),
     "\xc3\xbc", ""},
    {BYTES("broker.rack=\"a\"\nnode.id=7"), "\"a\"", ":1: broker.rack: the quotes are taken as a part of the value"},
    {BYTES("node.id=7\nbroker.rack=a # b"), "a # b",
     ":2: broker.rack: what follows # is taken as a part of the value: a comment needs a line"},
    {BYTES("broker.rack=a#b\nnode.id=7"), "a#b", ""},
    {BYTES("node.id=7\nbroker.rack=a\\\nnum.partitions=3"), "anum.partitions=3",
     ":2: broker.rack swallows num.partitions from the next line"},
    {BYTES("broker.rack=a\\ \nnode.id=7"), "a", ":1: a blank follows the backslash"},
    {BYTES("broker.rack=\\users\nnode.id=7"), "\\users", ":1: four hexadecimal digits"},
};

START_TEST(a_file_means_the_same_however_it_was_saved)
{
    struct fixture *f = begin();
    write_file(f->path, saved[_i].bytes, saved[_i].size);
    ck_assert(config_file_read(&f->config, f->path));
    ck_assert_int_eq(config_node_id(&f->config), 7);
    ck_assert_str_eq(config_text(&f->config, CONFIG_BROKER_RACK), saved[_i].rack);
    ck_assert_msg(strstr(f->warnings, saved[_i].warning) != NULL, "%s", f->warnings);
    if (!*saved[_i].warning) ck_assert_str_eq(f->warnings, "");
    end(f);
}
END_TEST

static const struct {
    const char *bytes;
    size_t size;
    const char *complaint;
} refused[] = {
    {BYTES(""), "has no settings: restore it, or start without a config for a single node on localhost:9092"},
    {BYTES("# node.id=1\n\n"), "has no settings"},
    {BYTES("listener=PLAINTEXT://:9092"), "there is no setting listener; did you mean listeners?"},
    {BYTES("{\n  \"node.id\": 1\n}"), "none of its 3 settings is a broker's, the first is {: is it a server.properties"},
    {BYTES("node.id=1\nb\0r\0o\0k\0e\0r\0=\0001\0"), ":2: there are zero bytes: the file is damaged, or a part of it is UTF-16"},
    {BYTES("node.id=one"), ":1: node.id=one: it must be a whole number"},
};

START_TEST(a_file_that_describes_no_node_is_refused)
{
    struct fixture *f = begin();
    write_file(f->path, refused[_i].bytes, refused[_i].size);
    ck_assert(!config_file_read(&f->config, f->path));
    read_complaint(f);
    ck_assert_msg(strstr(f->complaint, refused[_i].complaint) != NULL, "%s", f->complaint);
    end(f);
}
END_TEST

START_TEST(an_override_replaces_the_file_under_any_name)
{
    static const char file[] = "broker.id=1\nlog.dirs=/a\nlog.retention.ms=5\nlog.roll.ms=5\n";
    static const char *const overrides[] = {"node.id=2", "log.dir=/b", "log.retention.hours=1", "log.roll.hours=1", "broker.rack=\xfc"};
    struct fixture *f = begin();
    write_file(f->path, file, sizeof file - 1);
    ck_assert(config_file_read(&f->config, f->path));
    for (size_t i = 0; i < sizeof overrides / sizeof *overrides; i++) ck_assert(config_file_override(&f->config, overrides[i]));
    ck_assert_int_eq(config_finish(&f->config), ERR_OK);
    ck_assert_int_eq(config_node_id(&f->config), 2);
    ck_assert(slice_equal_str(config_log_dirs(&f->config), "/b"));
    ck_assert_int_eq(config_retention_ms(&f->config), 3600000);
    ck_assert_int_eq(config_segment_ms(&f->config), 3600000);
    ck_assert_str_eq(config_text(&f->config, CONFIG_BROKER_RACK), "\xc3\xbc");
    end(f);
}
END_TEST

START_TEST(an_old_name_that_would_do_nothing_is_refused)
{
    struct fixture *f = begin();
    ck_assert(config_file_override(&f->config, "port=9093"));
    ck_assert(config_file_override(&f->config, "listeners=PLAINTEXT://:9093,CONTROLLER://:9094"));
    ck_assert(config_file_override(&f->config, "port=9093")); /* it says the same */
    ck_assert(!config_file_override(&f->config, "port=9095"));
    read_complaint(f);
    ck_assert_str_eq(f->complaint, "skiff: --override port=9095 has no effect beside listeners=PLAINTEXT://:9093,CONTROLLER://:9094: "
                                   "override listeners instead\n");
    ck_assert(!config_file_override(&f->config, "host.name=a"));
    end(f);
}
END_TEST

START_TEST(a_slip_in_an_override_is_refused)
{
    struct fixture *f = begin();
    ck_assert(config_file_override(&f->config, "some.vendor.setting=1"));
    ck_assert(!config_file_override(&f->config, "prot=9093"));
    read_complaint(f);
    ck_assert_str_eq(f->complaint, "skiff: --override prot: there is no such setting; did you mean port?\n");
    end(f);
}
END_TEST

START_TEST(a_directory_counts_once)
{
    struct fixture *f = begin();
    ck_assert(config_file_override(&f->config, "log.dirs=/no/a,/no/b, /no/a/,/tmp,/tmp/../tmp/,/no/a"));
    config_file_unite_dirs(&f->config);
    ck_assert_str_eq(config_text(&f->config, CONFIG_LOG_DIRS), "/no/a,/no/b,/tmp");
    end(f);
}
END_TEST

START_TEST(a_directory_that_is_not_there_yet_counts_once)
{
    const char *dirs = "log.dirs=no-such,./no-such,.//no-such/,./././no-such";
    struct fixture *f = begin();
    struct server_options options = {.overrides = &dirs, .override_count = 1};
    ck_assert(server_options_read(&f->config, &options));
    struct slice found = config_log_dirs(&f->config);
    ck_assert_msg(!memchr(found.p, ',', found.n) && strstr(config_text(&f->config, CONFIG_LOG_DIRS), "/no-such"), "%.*s", SLICE_ARG(found));
    end(f);
}
END_TEST

static const struct {
    const char *dirs, *why;
} doubtful[] = {
    {"${DATA}/kafka", "log.dirs: there is no directory ${DATA}/kafka, and it is not made: a placeholder"},
    {"/data,$HOME/kafka", "no directory $HOME/kafka"},
    {"~/kafka", "only a shell knows what ~ is"},
    {"\"/data\"", "leave out the quotes"},
    {"<dir>", "a placeholder"},
    {"{{ dir }}", "a placeholder"},
    {"C:kafka", "a path of Windows"},
    {"/no-such # the big disk", "a comment needs a line of its own"},
    {"/no-such;/other", "directories are separated by commas"},
    {"file:///no-such", "give a path, not a URL"},
    {"/a\nb", "no directory /a?b, and it is not made: it has a control character"},
    {"/datanum.partitions=3", "the next line was taken into it"},
    {"/var/lib/kafka, data,/a b/c=d,./x,/data/it's,/tmp", NULL},
};

START_TEST(a_directory_is_not_made_of_a_slip)
{
    struct fixture *f = begin();
    char assignment[128];
    (void)snprintf(assignment, sizeof assignment, "log.dirs=%s", doubtful[_i].dirs);
    ck_assert(config_file_override(&f->config, assignment));
    ck_assert(config_file_check_dirs(&f->config) == !doubtful[_i].why);
    read_complaint(f);
    if (doubtful[_i].why) ck_assert_msg(strstr(f->complaint, doubtful[_i].why) != NULL, "%s", f->complaint);
    end(f);
}
END_TEST

START_TEST(a_directory_named_in_another_encoding_is_not_lost)
{
    static const char file[] = "log.dirs=/tmp/skiff-test-\xfc\x80\n";
    struct fixture *f = begin();
    ck_assert(mkdir("/tmp/skiff-test-\xfc\x80", 0700) == 0 || errno == EEXIST);
    write_file(f->path, file, sizeof file - 1);
    ck_assert(config_file_read(&f->config, f->path));
    ck_assert(!config_file_check_dirs(&f->config));
    (void)rmdir("/tmp/skiff-test-\xfc\x80");
    read_complaint(f);
    ck_assert_msg(strstr(f->complaint, "its name is in Windows-1252: rename it to UTF-8") != NULL, "%s", f->complaint);
    end(f);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(a_file_means_the_same_however_it_was_saved, 0, (int)(sizeof saved / sizeof *saved)),
        TEST_LOOP(a_file_that_describes_no_node_is_refused, 0, (int)(sizeof refused / sizeof *refused)),
        TEST(an_override_replaces_the_file_under_any_name),
        TEST(an_old_name_that_would_do_nothing_is_refused),
        TEST(a_slip_in_an_override_is_refused),
        TEST(a_directory_counts_once),
        TEST(a_directory_that_is_not_there_yet_counts_once),
        TEST_LOOP(a_directory_is_not_made_of_a_slip, 0, (int)(sizeof doubtful / sizeof *doubtful)),
        TEST(a_directory_named_in_another_encoding_is_not_lost),
    };
    return check_main("config file", tests, COUNT_OF(tests), NULL, NULL);
}

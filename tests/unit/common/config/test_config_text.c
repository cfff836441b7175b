/* Config files as editors and shells save them: their encoding (common/charset.h), their backslashes (common/config/properties.h). */
#include "common/charset.h"
#include "common/config/properties.h"
#include "common/mem.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define BYTES(text) (text), sizeof(text) - 1

static const struct {
    const char *bytes;
    size_t size;
    enum charset charset;
    const char *text;
} encodings[] = {
    {BYTES("a=\xc3\xbc\n"), CHARSET_UTF8, "a=\xc3\xbc\n"},
    {BYTES("\xef\xbb\xbf"
           "a=1"),
     CHARSET_UTF8, "a=1"},
    {BYTES(""), CHARSET_UTF8, ""},
    {BYTES("\xff\xfe"
           "a\0=\0\xfc\0\r\0\n\0"),
     CHARSET_UTF16, "a=\xc3\xbc\r\n"},
    {BYTES("\xfe\xff\0a\0=\0\xfc"), CHARSET_UTF16, "a=\xc3\xbc"},
    {BYTES("n\0o\0d\0e\0.\0i\0d\0=\0001\0"), CHARSET_UTF16, "node.id=1"},
    {BYTES("\0n\0o\0d\0e\0.\0i\0d\0=\0001"), CHARSET_UTF16, "node.id=1"},
    {BYTES("\xff\xfe\x3d\xd8\x00\xde"), CHARSET_UTF16, "\xf0\x9f\x98\x80"},
    {BYTES("\xff\xfe\x3d\xd8"
           "a\0"),
     CHARSET_UTF16,
     "\xef\xbf\xbd"
     "a"},
    {BYTES("\xff\xfe"
           "a\0b"),
     CHARSET_UTF16,
     "a"
     "\xef\xbf\xbd"},
    {BYTES("\xff\xfe\0\0a\0\0\0"), CHARSET_UTF32, "a"},
    {BYTES("rack=M\xfcnchen"), CHARSET_WINDOWS_1252, "rack=M\xc3\xbcnchen"},
    {BYTES("\x80 \x96 \x85"), CHARSET_WINDOWS_1252, "\xe2\x82\xac \xe2\x80\x93 \xe2\x80\xa6"},
    {BYTES("\xc0\xaf"), CHARSET_WINDOWS_1252, "\xc3\x80\xc2\xaf"},                 /* overlong */
    {BYTES("\xed\xa0\x80"), CHARSET_WINDOWS_1252, "\xc3\xad\xc2\xa0\xe2\x82\xac"}, /* half a character */
};

START_TEST(every_encoding_becomes_utf8)
{
    struct writer text;
    writer_init(&text, 16);
    ck_assert_str_eq(charset_name(charset_decode(slice_make(encodings[_i].bytes, encodings[_i].size), &text)),
                     charset_name(encodings[_i].charset));
    ck_assert_msg(slice_equal_str(writer_slice(&text), encodings[_i].text), "%.*s", SLICE_ARG(writer_slice(&text)));
    writer_deinit(&text);
}
END_TEST

START_TEST(what_is_no_character_becomes_a_question_mark)
{
    uint8_t text[] = "M\xfcller \xc3\xbc\xe2\x82";
    charset_mend_utf8(text, sizeof text - 1);
    ck_assert_str_eq((const char *)text, "M?ller \xc3\xbc??");
}
END_TEST

START_TEST(a_strangers_text_is_made_legible)
{
    struct arena arena;
    arena_init(&arena, 4096);
    struct slice good = SLICE_LITERAL("gr\xc3\xbcn"), bad = SLICE_LITERAL("gr\xfcn\xc3\xbc");
    ck_assert_ptr_eq(charset_legible(&arena, good).p, good.p);
    ck_assert(slice_equal_str(charset_legible(&arena, bad), "gr\xef\xbf\xbdn\xc3\xbc"));
    arena_deinit(&arena);
}
END_TEST

struct notes {
    char text[1024];
};

static void on_note(void *user, int line, const char *note)
{
    struct notes *notes = user;
    size_t n = strlen(notes->text);
    (void)snprintf(notes->text + n, sizeof notes->text - n, "%d: %s\n", line, note);
}

/* "key=value;" of each setting. */
static const struct {
    const char *text, *settings, *notes;
} files[] = {
    {"a=1,\\\n  2\nb=3", "a=1,2;b=3;", ""},
    {"a=1,\\\r\n  2\r\nb=3", "a=1,2;b=3;", ""},
    {"a=1\rb=3\n\r\n \na=4", "a=1;b=3;a=4;", ""},
    /* A blank behind the backslash: the next setting stands for itself. */
    {"a=/data\\ \nb=3", "a=/data;b=3;", "1: a blank follows the backslash at the end: the next line does not belong to it\n"},
    {"a=/data\\\t\r\nb=3", "a=/data;b=3;", "1: a blank follows the backslash at the end: the next line does not belong to it\n"},
    {"a=/data\\\xc2\xa0\nb=3", "a=/data;b=3;", "1: a blank follows the backslash at the end: the next line does not belong to it\n"},
    {"a=1,\\\n2,\\ \nb=3", "a=1,2,;b=3;", "2: a blank follows the backslash at the end: the next line does not belong to it\n"},
    {"a=1\\\\ \nb=3", "a=1\\;b=3;", ""},
    /* No letter is lost without a word. */
    {"\na=C:\\users\\kafka", "a=C:\\userskafka;",
     "2: four hexadecimal digits must follow \\u, so it is taken as it stands; write \\\\ for a backslash\n"
     "2: the backslash is left out; write \\\\ for a backslash\n"},
    {"a=C\\:\\\\users\\=\\ \\#\\!", "a=C:\\users= #!;", ""},
    {"a=\\u00fc\\ud83d\\ude00\\ud83d", "a=\xc3\xbc\xf0\x9f\x98\x80\xef\xbf\xbd;", ""},
    {"a=1\\u", "a=1\\u;", "1: four hexadecimal digits must follow \\u, so it is taken as it stands; write \\\\ for a backslash\n"},
    {"a=x\\", "a=x;", ""},
};

START_TEST(backslashes_do_what_they_do_in_java_and_say_so)
{
    struct notes notes = {""};
    struct arena arena;
    struct properties properties;
    struct property property;
    char settings[256] = "";
    arena_init(&arena, 65536);
    properties_begin(&properties, slice_str(files[_i].text));
    properties.on_note = on_note;
    properties.user = &notes;
    while (properties_next(&properties, &arena, &property)) {
        size_t n = strlen(settings);
        (void)snprintf(settings + n, sizeof settings - n, "%.*s=%.*s;", SLICE_ARG(property.key), SLICE_ARG(property.value));
    }
    ck_assert_str_eq(settings, files[_i].settings);
    ck_assert_str_eq(notes.text, files[_i].notes);
    arena_deinit(&arena);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(every_encoding_becomes_utf8, 0, (int)(sizeof encodings / sizeof *encodings)),
        TEST(what_is_no_character_becomes_a_question_mark),
        TEST(a_strangers_text_is_made_legible),
        TEST_LOOP(backslashes_do_what_they_do_in_java_and_say_so, 0, (int)(sizeof files / sizeof *files)),
    };
    return check_main("config text", tests, COUNT_OF(tests), NULL, NULL);
}

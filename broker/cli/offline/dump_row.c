#include "broker/cli/offline/dump_internal.h"
#include "common/str.h"

#include <limits.h>

void dump_begin_row(struct dump *dump, const char *type, const char *mark)
{
    dump->separator = mark;
    if (!dump->is_json) return;
    json_begin_object(&dump->json, NULL);
    dump_text(dump, "type", type);
    dump_text(dump, "file", dump->path);
}

void dump_end_row(struct dump *dump)
{
    if (dump->is_json) json_end(&dump->json);
    (void)putchar('\n');
}

void dump_name(struct dump *dump, const char *name)
{
    if (!dump->is_json) (void)printf("%s%s: ", dump->separator, name);
    dump->separator = " ";
}

void dump_number(struct dump *dump, const char *name, int64_t number)
{
    dump_name(dump, name);
    if (dump->is_json)
        json_put_number(&dump->json, name, number);
    else
        (void)printf("%lld", (long long)number);
}

void dump_optional(struct dump *dump, const char *name, bool is_present, int64_t number)
{
    dump_name(dump, name);
    if (dump->is_json)
        json_put_known(&dump->json, name, is_present ? number : -1);
    else if (is_present)
        (void)printf("OptionalLong[%lld]", (long long)number);
    else
        (void)fputs("OptionalLong.empty", stdout);
}

void dump_flag(struct dump *dump, const char *name, bool flag)
{
    if (dump->is_json)
        json_put_flag(&dump->json, name, flag);
    else
        dump_text(dump, name, flag ? "true" : "false");
}

void dump_text(struct dump *dump, const char *name, const char *text)
{
    dump_name(dump, name);
    if (dump->is_json)
        json_put_text(&dump->json, name, slice_str(text));
    else
        (void)fputs(text, stdout);
}

void dump_remark(struct dump *dump, const char *format, ...)
{
    char text[2 * PATH_MAX];
    STR_FORMAT_ARGUMENTS(text, format);
    dump_begin_row(dump, "remark", "");
    if (dump->is_json)
        dump_text(dump, "text", text);
    else
        (void)fputs(text, stdout);
    dump_end_row(dump);
}

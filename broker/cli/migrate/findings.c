#include "broker/cli/migrate/findings.h"

#include <stdarg.h>
#include <stdio.h>

#define FINDING_BYTES_MAX 2048

void findings_init(struct findings *findings)
{
    *findings = (struct findings){0};
    writer_init(&findings->refusals.lines, 256);
    writer_init(&findings->remarks.lines, 256);
}

void findings_deinit(struct findings *findings)
{
    writer_deinit(&findings->refusals.lines);
    writer_deinit(&findings->remarks.lines);
}

static PRINTF_LIKE(2, 0) void add_finding_line(struct finding_list *list, const char *format, va_list arguments)
{
    char line[FINDING_BYTES_MAX];
    if (list->count++ >= FINDINGS_SHOWN_MAX) return;
    (void)vsnprintf(line, sizeof line, format, arguments);
    /* Names come from files, and must not steer the terminal. */
    for (char *at = line; *at; at++)
        if ((unsigned char)*at < ' ') *at = '?';
    writer_bytes(&list->lines, SLICE_LITERAL("  - "));
    writer_bytes(&list->lines, slice_str(line));
    writer_u8(&list->lines, '\n');
}

bool findings_refuse(struct findings *findings, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_finding_line(&findings->refusals, format, arguments);
    va_end(arguments);
    return false;
}

void findings_remark(struct findings *findings, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_finding_line(&findings->remarks, format, arguments);
    va_end(arguments);
}

static void print_finding_list(const char *title, const struct finding_list *list)
{
    if (list->count == 0) return;
    (void)printf("%s:\n%.*s", title, SLICE_ARG(writer_slice(&list->lines)));
    if (list->count > FINDINGS_SHOWN_MAX) (void)printf("  and %zu more\n", list->count - FINDINGS_SHOWN_MAX);
}

void findings_print(const struct findings *findings)
{
    print_finding_list("Note", &findings->remarks);
    print_finding_list("Refused", &findings->refusals);
    (void)fflush(stdout);
}

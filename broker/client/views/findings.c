/* The table of problems, and the list of findings. See problems.h. */
#include "broker/client/views/problems.h"
#include "common/str.h"

#include <ctype.h>

#define TEXT_BYTES_MAX 2048

static const struct problem_kind PROBLEM_KINDS[] = {
#define PROBLEM(id, check, level, ...) {check, FINDING_##level, __VA_ARGS__},
#include "broker/client/views/problems.def"
#undef PROBLEM
    [PROBLEM_NONE] = {.level = FINDING_OK}};

struct finding *findings_add(struct findings *findings, enum problem_id id, int32_t node, const char *format, ...)
{
    struct arena *arena = client_arena(findings->client);
    struct finding *finding = arena_alloc(arena, sizeof *finding);
    char text[TEXT_BYTES_MAX];
    STR_FORMAT_ARGUMENTS(text, format);
    *finding = (struct finding){.id = id, .kind = PROBLEM_KINDS[id], .node = node, .text = arena_text(arena, slice_str(text))};
    if (finding->kind.name && !finding->kind.manual) {
        char *heading = arena_text(arena, slice_str(finding->kind.name));
        for (char *at = heading; *at; at++) *at = (char)tolower(*at);
        finding->kind.manual = ARENA_TEXT(arena, "docs/operate/runbook.md#%s", heading);
    }
    *(findings->last ? &findings->last->next : &findings->first) = finding;
    if (finding->kind.level > findings_level(findings)) findings->worst = finding;
    findings->last = finding;
    return finding;
}

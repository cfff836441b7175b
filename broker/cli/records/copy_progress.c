/* The file has a line "target TOPIC". "through SOURCE OFFSET" says that a source is written up to there, apart from each record that has a
 * line "except SOURCE OFFSET". A source is TOPIC:PARTITION, or "input" for the records that are known by their position. */
#include "broker/cli/records/copy_progress.h"

#include "broker/cli/command/text_file.h"
#include "common/array.h"
#include "common/limits.h"
#include "common/map.h"
#include "common/str.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define RANGES_TOLD_MAX    10
#define PROGRESS_BYTES_MAX (1u << 30)
#define POSITION_SOURCE    "input"

struct copy_source {
    const char *name;
    int64_t last_read; /* by this run */
    int64_t through;
};

/* A record that is not written, although its source's `through` has passed it. */
struct copy_gap {
    const char *source;
    int64_t offset;
    bool is_taken; /* this run has sent it */
};
ORDER_BY_TWO(order_copy_gaps, copy_gap, source, offset)

struct copy_failure {
    struct copy_place place;
    enum copy_outcome outcome;
};
ORDER_BY(order_copy_failures, copy_failure, place.ordinal)

struct copy_progress {
    const struct cli_command *command;
    const char *target, *path;
    struct arena arena;
    struct map sources;
    struct copy_gap *gaps; /* of earlier runs, sorted */
    size_t gap_count;
    struct copy_failure *failures; /* of this run */
    size_t failure_count;
    struct copy_place current, last_written;
    struct copy_gap *current_gap;
    int64_t skipped;
    bool has_shared_line; /* some line has several records, so messages count records */
};

static struct copy_source *find_copy_source(struct copy_progress *progress, struct slice name)
{
    struct copy_source *source = map_get(&progress->sources, name);
    if (source) return source;
    source = arena_calloc(&progress->arena, 1, sizeof *source);
    *source = (struct copy_source){arena_text(&progress->arena, name), -1, -1};
    map_put(&progress->sources, slice_str(source->name), source);
    return source;
}

/* ---- records ---- */

/* A line may be there twice, or be made from another. Its offset then does not rise, and says nothing about it. */
bool copy_progress_next(struct copy_progress *progress, const char *topic, int32_t partition, int64_t offset, int64_t line)
{
    char name[TOPIC_NAME_MAX + sizeof ":2147483647"];
    struct copy_place place = {NULL, offset, progress->current.ordinal + 1, line};
    if (topic && partition >= 0 && strlen(topic) <= TOPIC_NAME_MAX && !strpbrk(topic, " \n")) {
        (void)snprintf(name, sizeof name, "%s:%d", topic, partition);
        place.source = find_copy_source(progress, slice_str(name));
    }
    if (!place.source || offset <= place.source->last_read) {
        place.source = find_copy_source(progress, SLICE_LITERAL(POSITION_SOURCE));
        place.offset = place.ordinal;
    }
    place.source->last_read = place.offset;
    progress->has_shared_line |= line == progress->current.line;
    progress->current = place;
    struct copy_gap gap = {place.source->name, place.offset, false};
    progress->current_gap = progress->gap_count ? bsearch(&gap, progress->gaps, progress->gap_count, sizeof gap, order_copy_gaps) : NULL;
    bool is_written = place.offset <= place.source->through && !progress->current_gap;
    progress->skipped += is_written;
    return !is_written;
}

struct copy_place copy_progress_send(struct copy_progress *progress)
{
    if (progress->current_gap)
        progress->current_gap->is_taken = true;
    else
        progress->current.source->through = progress->current.offset;
    return progress->current;
}

void copy_progress_settle(struct copy_progress *progress, struct copy_place place, enum copy_outcome outcome)
{
    if (outcome == COPY_WRITTEN && place.ordinal > progress->last_written.ordinal) progress->last_written = place;
    if (outcome == COPY_WRITTEN) return;
    ARRAY_GROW_BY_COUNT(progress->failures, progress->failure_count);
    progress->failures[progress->failure_count++] = (struct copy_failure){place, outcome};
}

/* ---- telling what is written ---- */

static const char *copy_unit(const struct copy_progress *progress) { return progress->has_shared_line ? "record" : "line"; }

static long long number_of_place(const struct copy_progress *progress, struct copy_place place)
{
    return progress->has_shared_line ? place.ordinal : place.line;
}

/* The records with this outcome, as in "3-7, 9". Failures behind the last written record need no mention. Empty if there are none. */
static const char *list_copy_failures(struct copy_progress *progress, enum copy_outcome outcome, size_t ranges_max)
{
    LOCAL_WRITER(text, 0);
    size_t ranges = 0;
    const struct copy_failure *all = progress->failures;
    for (size_t first = 0, last = 0; first < progress->failure_count; first = ++last) {
        if (outcome == COPY_FAILED && all[first].place.ordinal > progress->last_written.ordinal) break;
        if (all[first].outcome != outcome) continue;
        while (last + 1 < progress->failure_count && all[last + 1].outcome == outcome &&
               all[last + 1].place.ordinal == all[last].place.ordinal + 1)
            last++;
        if (++ranges > ranges_max) continue;
        writer_bytes(&text, arena_printf(&progress->arena, "%s%lld", ranges > 1 ? ", " : "", number_of_place(progress, all[first].place)));
        if (last > first) writer_bytes(&text, arena_printf(&progress->arena, "-%lld", number_of_place(progress, all[last].place)));
    }
    if (ranges > ranges_max) writer_bytes(&text, arena_printf(&progress->arena, " and %zu more that the file lists", ranges - ranges_max));
    return arena_text(&progress->arena, writer_slice(&text));
}

static const char *describe_written_input(struct copy_progress *progress, size_t ranges_max)
{
    struct arena *arena = &progress->arena;
    const char *failed = list_copy_failures(progress, COPY_FAILED, ranges_max), *unit = copy_unit(progress);
    const char *unanswered = list_copy_failures(progress, COPY_UNANSWERED, ranges_max);
    const char *written = progress->last_written.ordinal == 0
                              ? "this run has written nothing"
                              : ARENA_TEXT(arena, "this run has written the input up to %s %lld%s%s", unit,
                                           number_of_place(progress, progress->last_written), *failed ? ", except " : "", failed);
    if (!*unanswered) return written;
    return ARENA_TEXT(arena, "%s. No broker has answered for these %ss, which may be written or not, and which --resume sends again: %s",
                      written, unit, unanswered);
}

/* ---- the file ---- */

static bool take_progress_line(struct copy_progress *progress, struct slice line)
{
    struct slice word, name;
    int64_t offset = 0;
    if (line.n == 0 || line.p[0] == '#') return true;
    if (!str_split(&line, ' ', &word) || !str_split(&line, ' ', &name) || !str_parse_i64(line, &offset)) return false;
    struct copy_source *source = find_copy_source(progress, name);
    if (slice_equal_str(word, "through")) {
        source->through = offset;
        return true;
    }
    ARRAY_GROW_BY_COUNT(progress->gaps, progress->gap_count);
    progress->gaps[progress->gap_count++] = (struct copy_gap){source->name, offset, false};
    return slice_equal_str(word, "except");
}

static bool load_copy_progress(struct copy_progress *progress)
{
    struct slice rest, line;
    int error = text_file_load(progress->path, PROGRESS_BYTES_MAX, false, &progress->arena, &rest);
    if (error) return !cli_failed(progress->command, "cannot read %s: %s; nothing was sent", progress->path, strerror(error));
    bool is_valid = str_split(&rest, '\n', &line) && slice_equal(line, arena_printf(&progress->arena, "target %s", progress->target));
    while (is_valid && str_split(&rest, '\n', &line)) is_valid = take_progress_line(progress, line);
    if (progress->gap_count) qsort(progress->gaps, progress->gap_count, sizeof *progress->gaps, order_copy_gaps);
    return is_valid || !cli_failed(progress->command, "%s is not the file that a stopped copy to topic %s has left; nothing was sent",
                                   progress->path, progress->target);
}

static void print_copy_progress(struct copy_progress *progress, FILE *file)
{
    (void)fprintf(file, "target %s\n# For skiff produce --resume: %s.\n", progress->target, describe_written_input(progress, SIZE_MAX));
    MAP_FOR_EACH (&progress->sources, const struct copy_source, source)
        (void)fprintf(file, "through %s %lld\n", source->name, (long long)source->through);
    for (size_t i = 0; i < progress->gap_count; i++)
        if (!progress->gaps[i].is_taken)
            (void)fprintf(file, "except %s %lld\n", progress->gaps[i].source, (long long)progress->gaps[i].offset);
    for (size_t i = 0; i < progress->failure_count; i++)
        (void)fprintf(file, "except %s %lld\n", progress->failures[i].place.source->name, (long long)progress->failures[i].place.offset);
}

/* An earlier run's file is replaced, so that the same command can be repeated. Returns the path, or NULL after a note. */
static const char *save_copy_progress(struct copy_progress *progress)
{
    const char *folder = getenv("TMPDIR"), *former = progress->path;
    char *path =
        arena_text(&progress->arena, former ? arena_printf(&progress->arena, "%s.XXXXXX", former)
                                            : arena_printf(&progress->arena, "%s/skiff-copy-XXXXXX", folder && *folder ? folder : "/tmp"));
    int fd = mkstemp(path);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    if (file) print_copy_progress(progress, file);
    bool is_printed = file && !ferror(file);
    if (file && fclose(file) == 0 && is_printed && (!former || rename(path, former) == 0)) return former ? former : path;
    cli_note(progress->command, "cannot write %s: %s. To go on, save the following lines as a file, and give that to --resume", path,
             strerror(errno));
    if (fd >= 0) (void)unlink(path);
    print_copy_progress(progress, stderr);
    return NULL;
}

/* ---- beginning and end ---- */

static void free_copy_progress(struct copy_progress *progress)
{
    map_deinit(&progress->sources);
    arena_deinit(&progress->arena);
    mem_free(progress->gaps);
    mem_free(progress->failures);
    mem_free(progress);
}

struct copy_progress *copy_progress_open(const struct cli_command *command, const char *target, const char *path)
{
    struct copy_progress *progress = mem_alloc(sizeof *progress);
    *progress = (struct copy_progress){.command = command, .target = target, .path = path};
    arena_init(&progress->arena, SIZE_MAX);
    map_init(&progress->sources, 0);
    if (!path || load_copy_progress(progress)) return progress;
    free_copy_progress(progress);
    return NULL;
}

void copy_progress_close(struct copy_progress *progress, bool is_whole)
{
    if (!progress) return;
    if (progress->failure_count) qsort(progress->failures, progress->failure_count, sizeof *progress->failures, order_copy_failures);
    bool has_written = progress->last_written.ordinal > 0 || *list_copy_failures(progress, COPY_UNANSWERED, 1);
    if (progress->skipped > 0)
        cli_note(progress->command, "%lld record%s skipped, which an earlier run has written", (long long)progress->skipped,
                 progress->skipped == 1 ? " was" : "s were");
    if (has_written && !is_whole) cli_note(progress->command, "%s", describe_written_input(progress, RANGES_TOLD_MAX));
    const char *path = has_written && (progress->path || !is_whole) ? save_copy_progress(progress) : NULL;
    if (path && !is_whole)
        cli_note(progress->command, "to go on without doubling what is written, send the same input with --resume %s", path);
    free_copy_progress(progress);
}

/* `skiff link alter`. */
#include "broker/cli/link/link_run_internal.h"

static bool has_text(const struct cli_texts *texts, const char *text)
{
    for (size_t i = 0; i < texts->count; i++)
        if (strcmp(texts->at[i], text) == 0) return true;
    return false;
}

/* --topic repeats the whole list, so it names a topic anew only if that is not here any more. */
static void revive_named_topics(const struct link_run *run, Skiff__Link *link)
{
    const struct link_list_edit *edit = &run->lists[LINK_TOPICS];
    link->n_ended_topics = 0;
    for (size_t i = 0; i < run->view.link->n_ended_topics; i++) {
        char *ended = run->view.link->ended_topics[i];
        bool is_named = has_text(&edit->given, ended) && !strchr(ended, '*') && !source_topic(&run->own.view, slice_str(ended));
        if (!is_named && !has_text(&edit->added, ended)) PB_ADD(run->arena, link, ended_topics, ended);
    }
}

static void check_added_topics(const struct link_run *run, const Skiff__Link *link, struct link_lines *obstacles)
{
    const struct cli_texts *added = &run->lists[LINK_TOPICS].added;
    for (size_t i = 0; i < added->count; i++) {
        const char *name = added->at[i], *ended = link_ended_pattern(link, slice_str(name));
        if (ended)
            link_lines_add(obstacles, ARENA_TEXT(run->arena,
                                                 "%s is among the topics '%s', whose link has ended. To copy those again, run "
                                                 "`skiff link alter %s --add-topic '%s'`",
                                                 name, ended, link->name, ended));
        for (size_t k = 0; k < link->n_excluded_topics; k++)
            if (link_patterns_match(&link->excluded_topics[k], 1, slice_str(name)))
                link_lines_add(obstacles, ARENA_TEXT(run->arena,
                                                     "%s is excluded. Run `skiff link alter %s --add-topic '%s' "
                                                     "--remove-excluded-topic '%s'`",
                                                     name, link->name, name, link->excluded_topics[k]));
    }
}

static const char *advice_on_stopping(const struct link_run *run, const char *topic)
{
    return ARENA_TEXT(run->arena,
                      "To stop that and keep the copy, run `skiff link failover %s --topic %s`; to delete the copy, run "
                      "`skiff link delete %s --topic %s --with-copies`",
                      run->selection.name, topic, run->selection.name, topic);
}

/* Patterns only choose new topics, so they cannot stop the copy of a topic. A whole list is accepted all the same, with a warning:
 * programs exclude a topic in that way before they delete it. */
static void check_dropped_topics(const struct link_run *run, const Skiff__Link *link, struct link_lines *obstacles)
{
    const struct cli_texts *edits[] = {&run->lists[LINK_TOPICS].removed, &run->lists[LINK_EXCLUDED_TOPICS].added};
    char **patterns[] = {link_texts_of(run->arena, edits[0]), link_texts_of(run->arena, edits[1])};
    LINKED_EACH (topic, &run->view) {
        struct slice name = slice_str(topic->name);
        bool is_named = link_patterns_match(patterns[0], edits[0]->count, name) || link_patterns_match(patterns[1], edits[1]->count, name);
        if (is_named && !topic->linked->has_ended && !link_selects_topic(link, name))
            link_lines_add(obstacles,
                           ARENA_TEXT(run->arena, "topic %s is being copied. %s", topic->name, advice_on_stopping(run, topic->name)));
    }
}

static size_t print_missing_words(const struct link_run *run, const char *label, const struct cli_texts *words,
                                  const struct cli_texts *others)
{
    size_t count = 0;
    for (size_t i = 0; i < words->count; i++) {
        if (has_text(others, words->at[i])) continue;
        link_print(run, "  %s %s", label, words->at[i]);
        count++;
    }
    return count;
}

static void print_alteration(const struct link_run *run, const Skiff__Link *before, const Skiff__Link *link)
{
    struct cli_texts old_words = link_option_words(run->arena, before), new_words = link_option_words(run->arena, link);
    link_print(run, "altered link %s", link->name);
    size_t count = print_missing_words(run, "removed", &old_words, &new_words);
    count += print_missing_words(run, "added", &new_words, &old_words);
    for (size_t i = 0; i < before->n_ended_topics; i++) {
        if (link_ended_pattern(link, slice_str(before->ended_topics[i]))) continue;
        link_print(run, "  %s is copied again, unless a topic of that name exists here", before->ended_topics[i]);
        count++;
    }
    if (count == 0) link_print(run, "  its options are as before");
    LINKED_EACH (topic, &run->view)
        if (!topic->linked->has_ended && link_selects_topic(before, slice_str(topic->name)) &&
            !link_selects_topic(link, slice_str(topic->name)))
            link_print(run, "warning: topic %s is still copied. %s", topic->name, advice_on_stopping(run, topic->name));
    if (!link_settings_equal(before->settings, before->n_settings, link->settings, link->n_settings))
        link_print(run, "  a topic keeps a setting that you have changed on it here, and `skiff link status %s` names it", link->name);
}

bool link_alter(struct link_run *run)
{
    Skiff__LinkChange *change = link_run_new_change(run, LINK_ALTER);
    struct link_lines obstacles = {0};
    run->selection.pattern_count = 0; /* here --topic is an option of the link, and selects nothing */
    if (!link_run_poll(run, arena_mark(run->arena), 0)) return false;
    const Skiff__Link *before = run->view.link;
    Skiff__Link *link = change->link = PB_NEW(run->arena, link);
    *link = *before;
    if (link_has_ended(link) && !cli_count(run->command, "--source --source-config")) {
        cli_note(run->command, "link %s has ended, and copies nothing more. To copy again, run `skiff link follow %s`", link->name,
                 link->name);
        return false;
    }
    if (!link_take_options(run, link)) return false;
    if (!link_has_ended(link)) revive_named_topics(run, link);
    check_added_topics(run, link, &obstacles);
    check_dropped_topics(run, link, &obstacles);
    if (obstacles.count > 0) return link_run_refuse(run, "nothing was changed", &obstacles);
    if (cli_count(run->command, "--source --source-config") && !link_reach_from_all_brokers(run, &run->source, link)) return false;
    if (!link_run_change(run, &run->own, change)) return false;
    print_alteration(run, before, link);
    if (cli_count(run->command, "--acls --topic --group --exclude-group")) link_warn_of_acls(run, link);
    return true;
}

/* Lists the parts of a JSON Schema that a check passes over. It derives the plan of every part that a value can reach. */
#include "broker/registry/formats/json_schema_value_internal.h"

struct js_survey {
    struct value_codec *codec;
    struct map *met; /* rules by their JSON */
    struct items rules;
};

static void js_survey_later(struct js_survey *survey, struct js_rule *rule)
{
    if (rule->json->kind != TREE_OBJECT || map_get(survey->met, MAP_KEY(&rule->json))) return;
    map_put(survey->met, MAP_KEY(&rule->json), rule);
    items_add(&survey->codec->work, &survey->rules, rule);
}

static void js_survey_pattern(struct value_codec *codec, struct js_rule *rule)
{
    if (!js_has_pattern(codec, rule) && rule->pattern_error) value_note_unchecked(codec, "the pattern", rule->name, rule->pattern_error);
}

static void js_survey_plan(struct js_survey *survey, struct js_plan *plan)
{
    struct value_codec *codec = survey->codec;
    const struct tree *divisor = plan->keywords[JS_KEY_MULTIPLE_OF];
    if (plan->keywords[JS_KEY_PATTERN]) js_survey_pattern(codec, &plan->pattern);
    if (divisor && !js_can_divide_by(divisor)) value_note_unchecked(codec, "the multipleOf", divisor->text, "it has more than 18 digits");
    if (plan->is_draft_4 && plan->keywords[JS_KEY_CONST])
        value_note_unchecked(codec, "the const", plan->keywords[JS_KEY_CONST]->text, "draft 4 has no such keyword");
    for (enum js_keyword keyword = 0; keyword <= JS_KEY_REF; keyword++) {
        const struct tree *given = plan->keywords[keyword];
        if (keyword >= JS_KEY_DYNAMIC_REF && given && !given->target)
            value_note_unchecked(codec, "the reference", given->text,
                                 "it points to nothing that the registry has, and URLs are not fetched");
        ITEMS_FOR_EACH (&codec->work, plan->rules[keyword], struct js_rule, rule) {
            if (keyword == JS_KEY_PATTERN_PROPERTIES) js_survey_pattern(codec, rule);
            js_survey_later(survey, rule);
        }
    }
}

void json_schema_list_unchecked(struct value_codec *codec)
{
    struct js_survey survey = {.codec = codec, .met = work_map(&codec->lasting)};
    js_survey_later(&survey, js_rule_of(codec, ((const struct js_node *)codec->parsed)->json));
    ITEMS_FOR_EACH (&codec->work, survey.rules, struct js_rule, rule) {
        struct js_plan *plan = js_plan_of(codec, rule);
        if (plan) js_survey_plan(&survey, plan);
    }
}

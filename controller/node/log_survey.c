#include "controller/node/log_survey.h"

#include "common/assert.h"
#include "common/config/listeners.h"
#include "common/limits.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/net/channel.h"

#define DESCRIBE_LOG_DIRS_VERSION 5
#define TIMEOUT_US                5000000

struct survey_question {
    struct typed_call call;
    struct log_survey *survey;
    struct channel *channel; /* NULL: it has broken */
    int32_t broker_id;
};

struct log_survey {
    struct env *env;
    struct arena arena;
    struct survey result;
    struct survey_question *questions;
    size_t question_count, open_count;
    struct env_timer end;
    void (*done)(void *user);
    void *user;
};

static void on_survey_end(struct env_timer *timer, int64_t)
{
    struct log_survey *survey = CONTAINER_OF(timer, struct log_survey, end);
    survey->done(survey->user);
}

static void on_survey_answer(struct typed_call *call, enum err err, const void *response, int64_t now_us)
{
    struct survey_question *question = CONTAINER_OF(call, struct survey_question, call);
    struct log_survey *survey = question->survey;
    const struct describe_log_dirs_response *dirs = response;
    if (!err && dirs->error_code == 0) survey->result.answers[survey->result.count++] = (struct survey_answer){question->broker_id, *dirs};
    if (--survey->open_count == 0) env_timer_set(survey->env, &survey->end, now_us);
}

static void ask_survey_question(struct log_survey *survey, struct dialer *dialer, const struct image_broker *broker)
{
    struct survey_question *question = &survey->questions[survey->question_count++];
    struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &question->channel};
    struct describe_log_dirs_request request = {.topics_count = -1};
    question->survey = survey;
    question->broker_id = broker->id;
    question->call = (struct typed_call){
        .api_key = API_DESCRIBE_LOG_DIRS, .api_version = DESCRIBE_LOG_DIRS_VERSION, .arena = &survey->arena, .done = on_survey_answer};
    if (broker->listeners[0].security_protocol == PROTOCOL_PLAINTEXT) dialer = NULL;
    question->channel = channel_open(survey->env, dialer, broker->listeners[0].host, broker->listeners[0].port, "controller-survey",
                                     TIMEOUT_US, DECODE_BYTES_MAX, &handler);
    survey->open_count++;
    enum err err = channel_request(question->channel, &question->call, &request, TIMEOUT_US);
    ASSERT(err == ERR_OK);
}

struct log_survey *log_survey_start(struct env *env, struct dialer *dialer, const struct image *image, void (*done)(void *user), void *user)
{
    struct log_survey *survey = mem_alloc(sizeof *survey);
    const struct image_broker *broker = NULL;
    *survey = (struct log_survey){.env = env, .done = done, .user = user};
    arena_init(&survey->arena, SIZE_MAX);
    env_timer_init(&survey->end, on_survey_end);
    survey->questions = arena_calloc(&survey->arena, map_count(&image->brokers), sizeof *survey->questions);
    survey->result.answers = arena_calloc(&survey->arena, map_count(&image->brokers), sizeof *survey->result.answers);
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (image_broker_is_active(broker)) ask_survey_question(survey, dialer, broker);
    if (survey->open_count == 0) env_timer_set(env, &survey->end, env_now_us(env));
    return survey;
}

const struct survey *log_survey_result(const struct log_survey *survey) { return &survey->result; }

void log_survey_destroy(struct log_survey *survey)
{
    for (size_t i = 0; i < survey->question_count; i++)
        if (survey->questions[i].channel) channel_close(survey->questions[i].channel);
    env_timer_clear(survey->env, &survey->end);
    arena_deinit(&survey->arena);
    mem_free(survey);
}

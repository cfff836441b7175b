/* REPORT_LOGS: takes the brokers' reports of where their logs end, and holds the elections that these allow. */
#include "controller/control/replication_control.h"
#include "controller/node/controller_internal.h"
#include "proto/pb.h"

static void lock_reported(struct operation *operation)
{
    const Skiff__ReportLogsRequest *request = operation->message;
    operation_lock_brokers(operation, LOCK_SHARED);
    for (size_t i = 0; i < request->n_logs; i++) operation_lock_topic_id(operation, request->logs[i]->topic_id);
}

static void decide_reported(struct operation *operation)
{
    struct control control = operation_control(operation);
    Skiff__Outcome outcome;
    Skiff__ReportLogsResponse response = SKIFF__REPORT_LOGS_RESPONSE__INIT;
    skiff__outcome__init(&outcome);
    response.outcome = &outcome;
    replication_elect_reported(&control, operation->message);
    operation->answer = pb_pack(&response.base);
}

const struct operation_kind REPORT_LOGS = {"elect by reported logs", lock_reported, decide_reported, NULL, false};

void controller_on_log_reports(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    log_reports_add(&node->log_reports, &node->image, operation->message, env_now_us(node->env));
    operation_submit(operation);
    controller_retry_held(node);
}

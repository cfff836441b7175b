/* Sends a request about faults to all brokers of a client, and merges their responses. */
#ifndef SKIFF_BROKER_CLI_FAULTS_FAULT_CLIENT_H
#define SKIFF_BROKER_CLI_FAULTS_FAULT_CLIENT_H

#include "broker/client/admin.h"
#include "gen/faults.pb-c.h"
#include "proto/errors.h"

/* In the client's arena. */
struct fault_result {
    enum kafka_error error; /* client_reason() explains it */
    bool is_partial;        /* a broker has not answered, and was left out */
    Skiff__FaultStatus *rules;
    size_t rule_count;
    int64_t last_id;
    char *member;
};

struct fault_result fault_client_send(struct client *client, const Skiff__FaultRequest *request);

#endif

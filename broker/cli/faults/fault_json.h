/* Rules and actions as JSON. The members are the fields of proto/faults.proto; those that are not set are left out. */
#ifndef SKIFF_BROKER_CLI_FAULTS_FAULT_JSON_H
#define SKIFF_BROKER_CLI_FAULTS_FAULT_JSON_H

#include "broker/cli/faults/fault_client.h"
#include "common/json.h"

/* Fills an initialized FaultRule or FaultAction. Returns NULL, or what is wrong with the text. */
const char *fault_json_read(struct slice text, ProtobufCMessage *message, struct arena *arena);
/* Adds the fields to the open object. */
void fault_json_put_fields(struct json *json, const ProtobufCMessage *message);
/* Writes the result of a request that has succeeded, as one object. */
void fault_json_put_result(struct json *json, const Skiff__FaultRequest *request, const struct fault_result *result);

#endif

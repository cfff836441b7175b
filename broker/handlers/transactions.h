/* What init_producer_id.c needs of transactions.c. */
#ifndef SKIFF_BROKER_HANDLERS_TRANSACTIONS_H
#define SKIFF_BROKER_HANDLERS_TRANSACTIONS_H

#include "broker/handlers/handler.h"

/* InitProducerId with a transactional id. */
enum request_progress init_transactional_producer(struct call *call, const struct init_producer_id_request *request);

#endif

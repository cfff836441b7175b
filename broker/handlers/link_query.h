/* The queries of `skiff link` (proto/link.proto), which come inside DescribeCluster. */
#ifndef SKIFF_BROKER_HANDLERS_LINK_QUERY_H
#define SKIFF_BROKER_HANDLERS_LINK_QUERY_H

#include "broker/handlers/handler.h"

enum request_progress handle_link_query(struct call *call, const struct describe_cluster_request *request);

#endif

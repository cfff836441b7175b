/* What a worker is told about the cluster before it asks anybody. On the controller's loop, which every node has. */
#ifndef SKIFF_BROKER_HTTP_OUTLOOK_H
#define SKIFF_BROKER_HTTP_OUTLOOK_H

#include "broker/http/page_order.h"

struct controller_node;
/* `outlook` must be zeroed. What does not fit is left out. */
void outlook_describe(struct controller_node *node, struct page_outlook *outlook);

#endif

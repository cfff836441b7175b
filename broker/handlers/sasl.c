/* SaslHandshake and SaslAuthenticate belong to the connection (proto/net/gate.c). They come through here so that they wait, like all
 * requests, until the broker has read the metadata with its users. */
#include "broker/handlers/handler.h"

enum request_progress handle_sasl(struct call *call, const void *)
{
    struct request *request = call->request;
    call_end(call);
    return request_serve_sasl(request);
}

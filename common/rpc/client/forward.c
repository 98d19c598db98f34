/* Passing a request on. */
#include "common/rpc/client/forward.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

struct rpc_forwarded {
    struct rpc_call call;
    struct rpc_request *request;
    void (*failed)(struct rpc_request *request, enum status why);
    void (*answered)(struct rpc_request *request);
    bool (*accepts)(const struct rpc_request *request, const void *response);
};

static void rpc_forward_release(struct rpc_request *request)
{
    struct rpc_forwarded *forwarded = request->release_context;

    rpc_call_leave(&forwarded->call, request->env);
    memory_free(forwarded);
}

static void rpc_forward_done(struct rpc_call *call)
{
    struct rpc_forwarded *forwarded = call->context;
    struct rpc_request *request = forwarded->request;
    enum status status = call->status;

    if (status == STATUS_OK && forwarded->accepts != NULL && !forwarded->accepts(request, call->response)) {
        status = STATUS_NOT_LEADER;
    }
    if (status != STATUS_OK) {
        void (*failed)(struct rpc_request *request, enum status why) = forwarded->failed;

        if (call->status == STATUS_OK && call->pins.ids.size > 0 && request->pins.offset == 0) {
            uint8_t *ids = arena_need(&request->arena, call->pins.ids.size, 1);

            request->pins.ids = bytes_of(memcpy(ids, call->pins.ids.data, call->pins.ids.size), call->pins.ids.size);
            request->pins.offset = call->pins.offset;
        }
        rpc_call_deinit(&forwarded->call);
        memory_free(forwarded);
        failed(request, status);
        return;
    }
    memcpy(request->response, call->response, request->api->response.size);
    request->release = rpc_forward_release;
    request->release_context = forwarded;
    request->borrowed = rpc_call_size(call);
    if (forwarded->answered != NULL) {
        forwarded->answered(request);
    }
    rpc_request_complete(request);
}

void rpc_forward(struct rpc_request *request, struct rpc_client *client, uint32_t timeout_ms,
                 void (*failed)(struct rpc_request *request, enum status why),
                 void (*answered)(struct rpc_request *request),
                 bool (*accepts)(const struct rpc_request *request, const void *response))
{
    struct rpc_forwarded *forwarded = memory_alloc_zero(1, sizeof(*forwarded));
    const int16_t version = request->version;

    ASSERT(request->release == NULL);
    ASSERT(rpc_client_version(client, request->api->key, version) == version);
    forwarded->request = request;
    forwarded->failed = failed;
    forwarded->answered = answered;
    forwarded->accepts = accepts;
    rpc_call_init(&forwarded->call, rpc_forward_done, forwarded);
    forwarded->call.patient = true;
    forwarded->call.sender = request;
    rpc_client_call(client, &forwarded->call, request->api->key, version, request->body, timeout_ms);
}

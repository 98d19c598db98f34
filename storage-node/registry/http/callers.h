/* Who calls the registry's listener, and with which rights. A password, an OAuth token or, without either, a client
 * certificate is required if any listener of the node authenticates; otherwise callers are User:ANONYMOUS, as on those
 * listeners. Thread-safe. */
#ifndef REGISTRY_HTTP_CALLERS_H
#define REGISTRY_HTTP_CALLERS_H

#include "common/http/http.h"
#include "common/http/monitor.h"
#include "storage-node/registry/service.h"

struct registry_callers;

/* A request on the listener. */
struct http_call {
    struct registry_call call;
    const struct http_request *request;
    struct http_response *answer;
    struct image *image; /* one reference, which `acls` borrows */
    struct acl_view acls;
    struct arena arena; /* of the caller's names */
};

/* Borrows the server's parts, and `env`, the node's first loop. */
struct registry_callers *registry_callers_create(const struct monitor_server *server, struct env *env);
/* After that loop has been drained. */
void registry_callers_destroy(struct registry_callers *callers);
bool registry_callers_need_login(const struct registry_callers *callers);
bool registry_callers_take_certificates(const struct registry_callers *callers);
/* Sets the call's actor and ACLs. May block. False: the call has its response. */
bool registry_callers_identify(struct registry_callers *callers, struct http_call *call);

#endif

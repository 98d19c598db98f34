/* See mirrors.h. */
#include "cli/client/mirrors.h"

#include "common/wire/error.h"

#define MIRRORS_FETCH_MS 5000
#define MIRRORS_PEEK_MS 2000

void mirrors_start(struct server *node, struct string link, bool live, struct mirror_status_call *call,
                   struct session_flag *done)
{
    struct session *session = node->session;
    const uint32_t timeout_ms = session->cli->timeout_ms;

    *done = (struct session_flag){.env = session->env};
    mirror_status_deinit(call);
    *call = (struct mirror_status_call){.route = {.kind = KAFKA_TO_SERVER, .server = node->peer},
                                        .link = link,
                                        .live = live,
                                        .timeout_ms = timeout_ms < MIRRORS_FETCH_MS ? timeout_ms : MIRRORS_FETCH_MS,
                                        .done = session_flag_set,
                                        .context = done};
    kafka_client_forget_failures(&session->client);
    mirror_status_start(session_client(session), call);
}

bool mirrors_await(struct session *session, struct mirror_status_call *call)
{
    const struct session_flag *done = call->context;

    if (!session_await(session, &done->set)) {
        mirror_status_deinit(call);
        call->error = ERROR_REQUEST_TIMED_OUT;
    }
    call->context = NULL;
    return call->error == ERROR_NONE;
}

bool mirrors_fetch(struct server *node, struct string link, bool live, struct mirror_status_call *call)
{
    struct session_flag done;

    mirrors_start(node, link, live, call, &done);
    return mirrors_await(node->session, call);
}

bool mirrors_peek(struct session *session, struct mirror_status_call *call)
{
    struct cli *cli = session->cli;
    const uint32_t timeout_ms = cli->timeout_ms;

    cli->timeout_ms = timeout_ms < MIRRORS_PEEK_MS ? timeout_ms : MIRRORS_PEEK_MS;
    struct server *node = session_find_node(session);
    const bool known = node != NULL && !server_is_controller(node) && mirrors_fetch(node, STRING_NULL, false, call);

    cli->timeout_ms = timeout_ms;
    return known;
}

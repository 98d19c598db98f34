/* See inventory.h. */
#include "cli/diagnose/inventory.h"

#include "common/base/memory.h"
#include "common/wire/error.h"

#include <stdio.h>

const char *role_name(int8_t role)
{
    return role == CLUSTER_NODES ? "node" : "controller";
}

void inventory_add(struct inventory *inventory, struct session *session, int8_t role,
                   const struct describe_cluster_response *response)
{
    inventory->members = memory_resize(inventory->members, inventory->count + (size_t)response->brokers_count + 1,
                                       sizeof(*inventory->members));
    if (inventory->cluster_id[0] == '\0') {
        (void)snprintf(inventory->cluster_id, sizeof(inventory->cluster_id), "%.*s", STRING_ARGS(response->cluster_id));
    }
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct describe_cluster_response_brokers *listed = &response->brokers[i];
        struct member *member = &inventory->members[inventory->count++];

        *member = (struct member){.role = role,
                                  .id = listed->broker_id,
                                  .fenced = listed->is_fenced,
                                  .server = server_at_host(session, listed->host, listed->port)};
        (void)snprintf(member->name, sizeof(member->name), "%s %d", role_name(role), member->id);
        (void)snprintf(member->rack, sizeof(member->rack), "%.*s", STRING_ARGS(listed->rack));
    }
}

/* NULL after an error line. */
static struct server *any_controller(struct session *session)
{
    const struct address_list *known = &session->cli->controllers;
    struct buffer why;

    session_check_default_controller(session);
    struct server *server = session_first_open(session, known);

    if (server != NULL) {
        return server;
    }
    buffer_init(&why);
    buffer_append_format(&why, "%s", known->count == 0 ? "no address is known" : "");
    session_tell_why(session, known, &why);
    cli_error("cannot reach a controller: %.*s", (int)why.size, (const char *)why.data);
    cli_hint("specify one: --controllers HOST:PORT");
    buffer_deinit(&why);
    return NULL;
}

bool inventory_find(struct inventory *inventory, struct session *session, int8_t role)
{
    const char *what = role == CLUSTER_NODES ? "list the nodes" : "list the controllers";
    const char *expected = inventory->cluster_id[0] != '\0' ? inventory->cluster_id : session->cli->cluster_id;
    struct server *server = role == CLUSTER_NODES ? session_node(session) : any_controller(session);
    const struct describe_cluster_response *body;
    struct reply reply;
    bool found = false;

    if (server == NULL) {
        return false;
    }
    body = cluster_describe(server, role, &reply);
    if (body == NULL) {
        server_complain_call(server, what, API_DESCRIBE_CLUSTER, &reply);
    } else if (server_check(server, what, body->error_code, body->error_message)) {
        found = expected[0] == '\0' || string_is(body->cluster_id, expected);
        if (found) {
            inventory_add(inventory, session, role, body);
        } else {
            cli_error("cannot %s: %s belongs to cluster %.*s, not to %s", what, server->name,
                      STRING_ARGS(body->cluster_id), expected);
        }
    }
    reply_deinit(&reply);
    return found;
}

void inventory_deinit(struct inventory *inventory)
{
    memory_free(inventory->members);
}

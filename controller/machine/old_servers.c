/* See old_servers.h. */
#include "controller/machine/old_servers.h"

#include "common/metadata/features.h"
#include "common/rpc/problems.h"
#include "common/rpc/release_floor.h"
#include "common/trace/trace.h"
#include "controller/machine/machine.h"
#include "wire/describe_cluster.h"

#include <stdio.h>

/* A refused node tries again within a few seconds. */
#define OLD_NODE_MEMORY_NS (10 * NS_PER_SECOND)
#define SHOWN_VERSION_MAX 16

static bool is_reported(const struct machine *machine)
{
    const struct old_servers *old = &machine->old_servers;

    return old->is_controller ? machine->quorum != NULL && quorum_refuses_peer(machine->quorum, old->last_id)
                              : env_now_ns(machine->env) < old->until_ns;
}

/* What to do about a server of this release; NULL if it may join. The previous release's controller does not check the
 * levels itself. Only the active controller judges by them, because another's image may be outdated. */
static const char *objection_to(const struct machine *machine, struct string version)
{
    if (release_is_too_old(version)) {
        return RELEASE_FLOOR_REMEDY;
    }
    return machine_is_active(machine) && image_feature(machine->image, STRING(FEATURE_DEFAULTS)) > 0 &&
                   release_is_before(version, RELEASE_OF_DEFAULTS)
               ? "start it on " MILLRACE_VERSION "; before a return, lower " FEATURE_DEFAULTS " to 0"
               : NULL;
}

static void report_old_server(struct machine *machine, bool is_controller, int32_t id, struct string version,
                              const char *remedy)
{
    struct old_servers *old = &machine->old_servers;
    /* Refused nodes try again all the time, and may be many, so only the first is logged. */
    const bool repeated = !is_controller && !old->is_controller && is_reported(machine);
    const struct string shown = version.size > 0 ? version : STRING("(unknown)");

    (void)snprintf(old->last, sizeof(old->last), "%s %d runs release %.*s", is_controller ? "controller" : "node", id,
                   shown.size < SHOWN_VERSION_MAX ? (int)shown.size : SHOWN_VERSION_MAX, shown.data);
    old->remedy = remedy;
    old->last_id = id;
    old->is_controller = is_controller;
    old->until_ns = env_now_ns(machine->env) + OLD_NODE_MEMORY_NS;
    if (!repeated) {
        trace_error("server_too_old", T_TEXT("why", old->last), T_TEXT("to_do", remedy));
    }
}

static void release_answered(struct peer_question *question, const struct describe_cluster_response *response)
{
    struct release_question *asked = CONTAINER_OF(question, struct release_question, question);
    struct machine *machine = asked->machine;

    asked->machine = NULL;
    if (response == NULL || machine->quorum == NULL) {
        return;
    }
    const struct string version = response->self_count > 0 ? response->self->version : STRING("");
    const char *remedy = objection_to(machine, version);

    if (remedy != NULL) {
        quorum_refuse_peer(machine->quorum, asked->id);
        report_old_server(machine, true, asked->id, version, remedy);
    }
}

void old_servers_check_controller(struct machine *machine, int32_t id)
{
    struct release_question *unused = NULL;

    for (size_t i = 0; i < ARRAY_COUNT(machine->old_servers.questions); i++) {
        struct release_question *asked = &machine->old_servers.questions[i];

        if (asked->machine == NULL) {
            unused = asked;
        } else if (asked->id == id) {
            return;
        }
    }
    if (unused != NULL && machine->quorum != NULL) {
        *unused = (struct release_question){{.answered = release_answered}, machine, id};
        peer_reports_ask(&machine->peer_reports, id, &unused->question);
    }
}

bool old_servers_refuse_node(struct machine *machine, int32_t id, struct string version)
{
    const char *remedy = objection_to(machine, version);

    if (remedy != NULL) {
        report_old_server(machine, false, id, version, remedy);
    } else if (id == machine->old_servers.last_id) {
        machine->old_servers.until_ns = 0;
    }
    return remedy != NULL;
}

void old_servers_find_problems(const struct machine *machine, struct problems *problems)
{
    if (is_reported(machine)) {
        problems_add(problems, PROBLEM_SERVER_TOO_OLD, "%s, and is refused: %s", machine->old_servers.last,
                     machine->old_servers.remedy);
    }
}

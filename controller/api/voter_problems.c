/* See voter_problems.h. */
#include "controller/api/voter_problems.h"

#include "common/base/version.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/server/audit/audit.h"
#include "controller/api/api.h"
#include "wire/describe_cluster.h"
#include "wire/describe_quorum.h"

/* Lives in the request's arena. */
struct voter_collection {
    struct rpc_request *request;
    void (*done)(struct rpc_request *request);
    int pending;
    struct voter_question {
        struct peer_question question;
        struct voter_collection *collection;
        int32_t id;
    } questions[QUORUM_MEMBERS_MAX];
};

static void add_voter_report(struct rpc_request *request, int32_t id, struct string version,
                             const struct describe_cluster_response *found)
{
    struct describe_quorum_response *response = request->response;
    struct describe_quorum_response_reports *report = &response->reports[response->reports_count++];

    *report = (struct describe_quorum_response_reports){.controller_id = id,
                                                        .problems_count = found->problems_count,
                                                        .version = arena_copy_string(&request->arena, version)};
    report->problems = arena_need(&request->arena, (size_t)found->problems_count + 1, sizeof(*report->problems));
    for (int32_t i = 0; i < found->problems_count; i++) {
        report->problems[i] = (struct describe_quorum_response_reports_problems){
            .name = arena_copy_string(&request->arena, found->problems[i].name),
            .severity = found->problems[i].severity,
            .message = arena_copy_string(&request->arena, found->problems[i].message),
            .server_id = found->problems[i].server_id};
    }
}

static void collection_release(struct voter_collection *collection)
{
    if (--collection->pending == 0) {
        collection->done(collection->request);
    }
}

static void voter_answered(struct peer_question *question, const struct describe_cluster_response *response)
{
    const struct voter_question *asked = CONTAINER_OF(question, struct voter_question, question);

    if (response != NULL) {
        add_voter_report(asked->collection->request, asked->id,
                         response->self_count > 0 ? response->self->version : STRING(""), response);
    }
    collection_release(asked->collection);
}

void voter_problems_collect(struct rpc_request *request, void (*done)(struct rpc_request *request))
{
    struct machine *machine = api_machine(request);
    struct describe_quorum_response *response = request->response;
    struct voter_collection *collection = arena_need(&request->arena, 1, sizeof(*collection));
    struct describe_cluster_response own;
    struct problems problems = {.arena = &request->arena, .response = &own};
    struct quorum_status status;

    *collection = (struct voter_collection){.request = request, .done = done, .pending = 1};
    machine_quorum_status(machine, &status);
    response->reports = arena_need(&request->arena, QUORUM_MEMBERS_MAX + 1, sizeof(*response->reports));
    describe_cluster_response_init(&own);
    api_find_problems(machine, &problems);
    rpc_audit_find_problems(request, &problems);
    add_voter_report(request, status.id, STRING(MILLRACE_VERSION), &own);
    for (int i = 0; i < status.voter_count; i++) {
        const struct voter_progress voter = api_voter_progress(machine, &status.voters[i]);
        struct voter_question *asked = &collection->questions[i];

        if (voter.id != status.id && voter_is_heard(&voter)) {
            *asked = (struct voter_question){{.answered = voter_answered}, collection, voter.id};
            collection->pending++;
            peer_reports_ask(&machine->peer_reports, voter.id, &asked->question);
        }
    }
    collection_release(collection);
}

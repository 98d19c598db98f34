/* See machine_names.h. */
#include "controller/machine/machine_names.h"

#include "common/base/memory.h"
#include "common/config/members.h"
#include "common/rpc/cluster_rules.h"
#include "controller/machine/machine.h"
#include "wire/describe_cluster.h"

#include <inttypes.h>

/* A voter is asked when it returns from a silence. This interval covers a move that was too quick to be noticed. */
#define REFRESH_NS (60 * NS_PER_SECOND)
#define RETRY_NS (2 * NS_PER_SECOND)

static void voter_answered(struct peer_question *question, const struct describe_cluster_response *response)
{
    struct voter_machine *voter = CONTAINER_OF(question, struct voter_machine, question);

    voter->asking = false;
    if (response == NULL) {
        return;
    }
    const size_t size = machine_name_is_valid(response->machine_name) ? response->machine_name.size : 0;

    if (size > 0) {
        memcpy(voter->name, response->machine_name.data, size);
    }
    voter->name[size] = '\0';
    voter->due_ns += REFRESH_NS - RETRY_NS;
}

/* Whether the voter is this controller, or has a loopback address and therefore the same machine. */
static bool voter_is_local(const struct machine *machine, const struct quorum_status *status, int32_t id)
{
    const struct quorum_member *member = members_find(machine_members(machine), id);

    return id == status->id || (member != NULL && members_host_is_loopback(string_of(member->host)));
}

void machine_names_refresh(struct machine *machine)
{
    const uint64_t now_ns = env_now_ns(machine->env);
    struct quorum_status status;

    if (config_is_null(machine->options.config, MACHINE_NAME_KEY)) {
        return;
    }
    machine_quorum_status(machine, &status);
    for (int i = 0; i < status.voter_count; i++) {
        const struct quorum_voter_status *peer = &status.voters[i];
        struct voter_machine *voter = &machine->names.voters[i];
        const bool heard = peer->last_contact_ns > 0 && now_ns - peer->last_contact_ns <= VOTER_LAG_MAX_MS * NS_PER_MS;

        if (voter->asking || voter_is_local(machine, &status, peer->id)) {
            continue;
        }
        if (!heard || voter->id != peer->id) {
            *voter = (struct voter_machine){.id = peer->id};
        }
        if (heard && now_ns >= voter->due_ns) {
            voter->question.answered = voter_answered;
            voter->asking = true;
            voter->due_ns = now_ns + RETRY_NS;
            peer_reports_ask(&machine->peer_reports, voter->id, &voter->question);
        }
    }
}

/* The servers whose machine is known, for memory_free. The names are borrowed for the turn. */
static struct server_machine *list_servers(const struct machine *machine, int32_t *count, int32_t *voter_count)
{
    const struct heartbeat_table *table = &machine->heartbeats;
    struct server_machine *servers = memory_alloc_zero(table->count + QUORUM_MEMBERS_MAX, sizeof(*servers));
    struct quorum_status status;

    machine_quorum_status(machine, &status);
    *count = 0;
    *voter_count = status.voter_count;
    for (int i = 0; i < status.voter_count; i++) {
        const struct voter_machine *voter = &machine->names.voters[i];
        const char *name = voter->id == status.voters[i].id ? voter->name : NULL;

        if (voter_is_local(machine, &status, status.voters[i].id)) {
            name = config_string(machine->options.config, MACHINE_NAME_KEY);
        }
        if (name != NULL && name[0] != '\0') {
            servers[(*count)++] = (struct server_machine){name, -1};
        }
    }
    for (size_t i = 0; i < table->count; i++) {
        const struct heartbeat *row = &table->rows[i];
        const struct broker_image *broker = image_broker(machine->image, row->broker_id);

        if (row->machine_name[0] != '\0' && broker != NULL && broker->epoch == row->epoch) {
            servers[(*count)++] = (struct server_machine){row->machine_name, row->broker_id};
        }
    }
    return servers;
}

void machine_names_share(const struct machine *machine, struct shared_machines *shared)
{
    int32_t count = 0;
    int32_t voter_count = 0;
    struct server_machine *servers = machine->active ? list_servers(machine, &count, &voter_count) : NULL;

    shared_machines_find(servers, count, voter_count, shared);
    memory_free(servers);
}

void machine_names_find_problems(const struct machine *machine, struct problems *problems)
{
    int32_t count;
    int32_t voter_count;
    struct server_machine *servers = list_servers(machine, &count, &voter_count);
    int64_t *partitions = memory_alloc_zero((size_t)count + 1, sizeof(*partitions));
    struct shared_machines shared;

    shared_machines_find(servers, count, voter_count, &shared);
    (void)shared_machines_count_partitions(&shared, machine->image, partitions);
    if (shared.voter_majority > 0) {
        problems_add(problems, PROBLEM_MACHINE_HOLDS_MAJORITY,
                     "machine %s runs %d of the %d controllers, so its loss would stop the quorum: move a controller "
                     "to another machine",
                     servers[shared.voter_machine].name, shared.voter_majority, voter_count);
    }
    for (int32_t i = 0; i < count; i++) {
        if (partitions[i] > 0) {
            problems_add(problems, PROBLEM_MACHINE_HOLDS_MAJORITY,
                         "machine %s holds a majority of the replicas of %" PRId64 " partition%s, so its loss can stop "
                         "writes: move a node to another machine, or reassign the replicas",
                         servers[i].name, partitions[i], partitions[i] == 1 ? "" : "s");
        }
    }
    memory_free(partitions);
    memory_free(servers);
}

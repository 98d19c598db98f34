/* Part `transactions`: transactional producers (transactor.h) and a read_committed consumer (auditor.h). */
#include "tests/sim/auditor.h"
#include "tests/sim/scene.h"
#include "tests/sim/transactor.h"

#define TRANSACTORS 2

struct transactions_part {
    struct transfers transfers;
    struct transactor transactors[TRANSACTORS];
    struct auditor auditor;
};

static void transactions_ended(void *context, int32_t leader)
{
    const struct scene *scene = context;

    nemesis_relied(scene->nemesis, cluster_node(scene->cluster, (unsigned)leader - CLUSTER_NODE_ID_FIRST));
}

/* In every third seed the producers share a transactional id and fence each other. */
static void transactions_open(struct scene *scene, void *state)
{
    struct transactions_part *part = state;
    const struct auditor_options options = {
        .transfers = &part->transfers, .ledger = &scene->ledger, .hosts = scene->hosts, .port = CLUSTER_NODE_PORT};

    transfers_init(&part->transfers, &scene->ledger);
    part->transfers.ended = transactions_ended;
    part->transfers.ended_context = scene;
    for (unsigned i = 0; i < TRANSACTORS; i++) {
        const struct transactor_options mine = {.transfers = &part->transfers,
                                                .ledger = &scene->ledger,
                                                .hosts = scene->hosts,
                                                .port = CLUSTER_NODE_PORT,
                                                .replicas = scene->replicas,
                                                .id = scene->seed % 3 == 0 ? 0 : i};

        transactor_init(&part->transactors[i], &mine);
        scene_add_client(scene, "transactor", i + 1, &part->transactors[i].program);
    }
    auditor_init(&part->auditor, &options);
    scene_add_client(scene, "auditor", 1, &part->auditor.program);
}

static bool transactions_recover(struct scene *scene, void *state)
{
    struct transactions_part *part = state;
    bool well = true;

    part->transfers.resting = true;
    for (unsigned i = 0; well && i < TRANSACTORS; i++) {
        well = scene_wait(scene, transactor_is_at_rest, &part->transactors[i], "every transaction comes to its end");
    }
    return well;
}

static bool transactions_audit(struct scene *scene, void *state)
{
    struct transactions_part *part = state;

    auditor_verify(&part->auditor);
    if (!scene_wait(scene, auditor_has_verified, &part->auditor, "all transactions are decided everywhere")) {
        return false;
    }
    transfers_audit(&part->transfers);
    return sim_failure(scene->world) == NULL;
}

static void transactions_tally(const struct scene *scene, const void *state, struct tally *tally)
{
    const struct transactions_part *part = state;

    (void)scene;
    tally_add(tally, "transactions committed", part->transfers.committed);
    tally_add(tally, "transactions aborted", part->transfers.aborted);
    tally_add(tally, "transactional producers fenced", part->transfers.fenced);
    tally_add(tally, "committed records shown", part->auditor.records);
    tally_add(tally, "aborted records left out", part->auditor.left_out);
}

static void transactions_close(void *state)
{
    struct transactions_part *part = state;

    transfers_deinit(&part->transfers);
}

const struct scene_part part_transactions = {.name = "transactions",
                                             .percent = 100,
                                             .size = sizeof(struct transactions_part),
                                             .open = transactions_open,
                                             .recover = transactions_recover,
                                             .audit = transactions_audit,
                                             .tally = transactions_tally,
                                             .close = transactions_close};

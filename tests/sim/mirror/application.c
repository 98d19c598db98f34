/* See application.h. */
#include "tests/sim/mirror/application.h"

#include "common/base/integers.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/orders.h"

#include <stdio.h>

#define PRODUCER_PACE_NS (300 * NS_PER_MS)
#define CONSUMER_PACE_NS (1500 * NS_PER_MS)
#define TRANSACTION_TIMEOUT_MS 2000
#define PARTITIONS_MOST 2
#define SETTING_SIZE 48

struct move {
    struct application *application;
    unsigned site;
};

/* See transfers.era: T10 is not checked. */
static int64_t era_is_unknown(void *context)
{
    (void)context;
    return -1;
}

static const char *nobody_is_deposed(void *context, int8_t key_type, struct string key)
{
    (void)context;
    (void)key_type;
    (void)key;
    return NULL;
}

static void application_add(struct application *application, const char *name, const struct sim_program *program)
{
    application->restarting[application->restarting_count++] =
        sim_process_add(application->pair->world, name, 1, program);
}

static void application_add_transactors(struct application *application)
{
    static const char *const names[TRANSFERS_IDS] = {"transactor-1", "transactor-2"};
    struct pair *pair = application->pair;
    const bool fails_over = memchr(pair->plan.fails_over, true, sizeof(pair->plan.fails_over)) != NULL;
    /* A failover can tear a transaction from its offsets. */
    const struct transfers_style style = {.timeout_ms = sim_bound_ms(application->pair->world, TRANSACTION_TIMEOUT_MS),
                                          .batches_most = 1,
                                          .compacted = pair->plan.compaction,
                                          .offsets = !fails_over};
    const struct auditor_options options = {.transfers = &application->transfers,
                                            .ledger = &pair->ledger,
                                            .hosts = application->hosts,
                                            .port = CLUSTER_NODE_PORT};
    const unsigned count = pair_chance(pair, 3) ? TRANSFERS_IDS : 1;

    transfers_init(&application->transfers, &pair->ledger, &style);
    application->transfers.era = era_is_unknown;
    application->transfers.deposed = nobody_is_deposed;
    for (unsigned i = 0; i < count; i++) {
        transactor_init(&application->transactors[i], &(struct transactor_options){.transfers = options.transfers,
                                                                                   .ledger = options.ledger,
                                                                                   .hosts = options.hosts,
                                                                                   .port = options.port,
                                                                                   .replicas = -1,
                                                                                   .id = i});
        application_add(application, names[i], &application->transactors[i].program);
    }
    auditor_init(&application->auditor, &options);
    application_add(application, "auditor", &application->auditor.program);
}

void application_init(struct application *application, struct pair *pair)
{
    static const char *const names[APPLICATION_PRODUCERS] = {"plain-producer", "idempotent-producer"};
    const struct consumer_options reads = {.ledger = &pair->ledger,
                                           .hosts = application->hosts,
                                           .port = CLUSTER_NODE_PORT,
                                           .pace_most_ns = CONSUMER_PACE_NS};

    application->pair = pair;
    memcpy(application->hosts, pair->sites[pair->source].hosts, sizeof(application->hosts));
    pair->ledger.replicated = true;
    pair->ledger.tombstone_retention_ns = pair->plan.short_tombstones ? TOMBSTONE_RETENTION_MS * NS_PER_MS : 0;
    for (unsigned i = 0; i < APPLICATION_PRODUCERS; i++) {
        const struct producer_options options = {
            .ledger = &pair->ledger,
            .hosts = application->hosts,
            .port = CLUSTER_NODE_PORT,
            .idempotent = i > 0,
            .window = i > 0 ? (unsigned)pair_draw(pair, 1, PRODUCER_WINDOW_MAX) : 1,
            .pace_most_ns = i > 0 ? PRODUCER_PACE_NS : 2 * PRODUCER_PACE_NS};

        producer_open(&application->producers[i], &options);
        application->producer_processes[i] =
            sim_process_add(pair->world, names[i], 1, &application->producers[i].program);
    }
    consumer_prepare(&application->consumer, &reads);
    application_add(application, "consumer", &application->consumer.program);
    if (pair->plan.transactions) {
        application_add_transactors(application);
    }
}

void application_deinit(struct application *application)
{
    transfers_deinit(&application->transfers);
}

bool application_install(struct application *application)
{
    struct pair *pair = application->pair;
    const struct plan *plan = &pair->plan;
    char tombstones[SETTING_SIZE];
    const char *const plain[] = {NULL};
    const char *const trimmed[] = {"segment.ms=500", "retention.bytes=6000", "file.delete.delay.ms=1000", NULL};
    const char *const compacted[] = {"cleanup.policy=compact", "segment.ms=700", tombstones, NULL};
    const struct {
        bool wanted;
        const char *name;
        int32_t partitions;
        const char *const *settings;
    } topics[] = {{true, STORM_TOPIC, pair_draw(pair, 1, PARTITIONS_MOST), plain},
                  {plan->retention, TRIM_TOPIC, 1, trimmed},
                  {plan->compaction, KEYED_TOPIC, 1, compacted},
                  {plan->transactions, TRANSFERS_TOPIC, TRANSFERS_PARTITIONS, plan->compaction ? compacted : plain}};
    bool well = true;

    snprintf(tombstones, sizeof(tombstones), "delete.retention.ms=%d",
             plan->short_tombstones ? TOMBSTONE_RETENTION_MS : INT32_MAX);
    for (size_t i = 0; well && i < ARRAY_COUNT(topics); i++) {
        well = !topics[i].wanted || pair_create_topic(pair, topics[i].name, topics[i].partitions, topics[i].settings);
    }
    return well;
}

void application_start_producers(struct application *application)
{
    for (unsigned i = 0; i < APPLICATION_PRODUCERS; i++) {
        if (sim_process_running(application->producer_processes[i])) {
            sim_process_run(application->producer_processes[i], 0, agent_resume, application->producers[i].agent);
        } else {
            sim_process_start(application->producer_processes[i]);
        }
    }
}

void application_start(struct application *application)
{
    application_start_producers(application);
    for (unsigned i = 0; i < application->restarting_count; i++) {
        sim_process_start(application->restarting[i]);
    }
    application->pair->writing = true;
}

void application_stop(struct application *application)
{
    sim_say(application->pair->world, "the application stops");
    application->pair->writing = false;
    for (unsigned i = 0; i < APPLICATION_PRODUCERS; i++) {
        sim_process_run(application->producer_processes[i], 0, agent_suspend, application->producers[i].agent);
    }
    for (unsigned i = 0; i < application->restarting_count; i++) {
        sim_process_crash(application->restarting[i], SIM_KILL);
    }
}

/* The ledger's topics, then that of the transfers if there is one, then NULL. */
static struct ledger_topic *application_topic(struct application *application, int index)
{
    struct ledger *ledger = &application->pair->ledger;

    if (index < ledger->topic_count) {
        return &ledger->topics[index];
    }
    return index == ledger->topic_count ? ledger->transfers : NULL;
}

static bool move_is_possible(void *context)
{
    const struct move *move = context;
    const struct ledger_topic *topic;
    bool possible = true;

    for (int i = 0; possible && (topic = application_topic(move->application, i)) != NULL; i++) {
        possible = pair_topic(move->application->pair, move->site, topic->name) != NULL;
    }
    return possible;
}

bool application_move(struct application *application, unsigned site)
{
    struct pair *pair = application->pair;
    struct ledger_topic *topic;

    if (!pair_await(pair, move_is_possible, &(struct move){.application = application, .site = site},
                    "the mirror has the application's topics")) {
        return false;
    }
    for (int i = 0; (topic = application_topic(application, i)) != NULL; i++) {
        ledger_move(topic, topic_image_id(pair_topic(pair, site, topic->name)));
    }
    memcpy(application->hosts, pair->sites[site].hosts, sizeof(application->hosts));
    return true;
}

void application_accept_loss(struct application *application, unsigned site)
{
    struct pair *pair = application->pair;

    application->torn = true;
    for (int i = 0; i < pair->ledger.topic_count; i++) {
        struct ledger_topic *topic = &pair->ledger.topics[i];

        topic->partition_count = topic_image_partition_count(pair_topic(pair, site, topic->name));
        for (int32_t j = 0; j < LEDGER_PARTITIONS_MAX; j++) {
            const int64_t end = peek_high_watermark(pair->sites[site].cluster, topic->id, j);

            ledger_truncate(&pair->ledger, topic, j, j < topic->partition_count ? end : 0);
        }
    }
    /* Only a producer's first batch may skip lost ones. These would have a gap after their retry. */
    for (unsigned i = 0; i < APPLICATION_PRODUCERS; i++) {
        if (sim_process_running(application->producer_processes[i]) &&
            producer_retries_out_of_turn(&application->producers[i])) {
            sim_process_crash(application->producer_processes[i], SIM_KILL);
        }
    }
}

#define AUDIT_STEPS_MAX 1000
#define READING_POLL_NS (20 * NS_PER_MS)

struct audit_mark {
    const struct auditor *auditor;
    uint64_t records;
};

static bool audit_has_advanced(void *context)
{
    const struct audit_mark *mark = context;

    return mark->auditor->verified || mark->auditor->records > mark->records;
}

/* Reading tiny chunks from a distance takes minutes, so the bound is on each step. */
static bool await_audit(struct pair *pair, struct auditor *auditor)
{
    bool well = true;

    for (int i = 0; well && !auditor->verified && i < AUDIT_STEPS_MAX; i++) {
        well = pair_await(pair, audit_has_advanced, &(struct audit_mark){auditor, auditor->records},
                          "no transaction stays open");
    }
    return well && pair_await(pair, auditor_has_verified, auditor, "no transaction stays open");
}

static bool application_audit_transactions(struct application *application)
{
    struct pair *pair = application->pair;
    bool well = true;

    application->transfers.resting = true;
    for (unsigned i = 0; well && i < TRANSFERS_IDS && application->transactors[i].options.transfers != NULL; i++) {
        well = pair_await(pair, transactor_is_at_rest, &application->transactors[i], "every transaction ends");
    }
    auditor_verify(&application->auditor);
    well = well && await_audit(pair, &application->auditor);
    if (well && !application->torn) {
        transfers_audit(&application->transfers);
    }
    return well;
}

static bool await_reading(struct pair *pair, const struct consumer *consumer)
{
    const uint64_t since_ns = sim_now_ns(pair->world);

    while (!consumer->verified && !pair_is_overdue(pair, since_ns + consumer->travel_ns, "every partition is read")) {
        sim_run_for(pair->world, READING_POLL_NS);
    }
    return sim_failure(pair->world) == NULL;
}

bool application_audit(struct application *application)
{
    struct pair *pair = application->pair;
    bool well = true;

    for (unsigned i = 0; i < APPLICATION_PRODUCERS; i++) {
        producer_finish(&application->producers[i]);
    }
    for (unsigned i = 0; well && i < APPLICATION_PRODUCERS; i++) {
        well = pair_await(pair, producer_is_finished, &application->producers[i], "every partition takes a record");
    }
    well = well && (!pair->plan.transactions || application_audit_transactions(application));
    /* A quota from the time when this site was the source would slow the reading past its deadline. */
    well = well && (!pair->plan.quotas || pair->leg == 0 || order_fetch_quota(pair->orders, pair->source, 0));
    consumer_verify(&application->consumer);
    if (well && await_reading(pair, &application->consumer)) {
        ledger_audit_order(&pair->ledger);
        keyed_audit_disks(&pair->ledger, pair->sites[pair->source].cluster);
    }
    return sim_failure(pair->world) == NULL;
}

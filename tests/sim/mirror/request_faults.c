/* See request_faults.h. */
#include "tests/sim/mirror/request_faults.h"

#include "common/base/endian.h"
#include "common/wire/api.h"
#include "tests/sim/situations.h"

/* In a request, after its size. */
#define API_KEY_AT 4
#define FAULTS_LEAST_MS 4000
#define FAULTS_MOST_MS 9000
#define RESET_NS (10 * NS_PER_MS)
#define DELAY_LEAST_NS (1500 * NS_PER_MS)
#define DELAY_MOST_NS (6 * NS_PER_SECOND)
#define TIMED_OUT_NS (11 * NS_PER_SECOND)
#define COMPARING_KINDS 3 /* the first ones */

WORKLOAD_SITUATIONS("mirror", "mirror: request to the source fails", "mirror: request within the mirror fails");

enum { REQUEST_LATE, RESPONSE_LOST, RESPONSE_SLOW, RESPONSE_TIMED_OUT };

/* A kind is listed several times if nothing else would make up for its failure. */
static const struct request_kind {
    int16_t key;
    bool to_source;
} request_kinds[] = {
    {API_LIST_OFFSETS, true},      {API_LIST_OFFSETS, true},
    {API_METADATA, true},          {API_FETCH, true},
    {API_DESCRIBE_CONFIGS, true},  {API_DESCRIBE_ACLS, true},
    {API_LIST_GROUPS, true},       {API_LIST_GROUPS, true},
    {API_OFFSET_FETCH, true},      {API_OFFSET_FETCH, true},
    {API_OFFSET_FETCH, false},     {API_LIST_GROUPS, false},
    {API_OFFSET_COMMIT, false},    {API_OFFSET_COMMIT, false},
    {API_LIST_OFFSETS, false},     {API_CREATE_ACLS, false},
    {API_DESCRIBE_CLUSTER, false}, {API_INCREMENTAL_ALTER_CONFIGS, false},
    {API_DESCRIBE_CLUSTER, false}, {API_INCREMENTAL_ALTER_CONFIGS, false},
};

/* The key of the kind that does the same step. */
static int16_t kind_key(int16_t key)
{
    switch (key) {
    case API_DESCRIBE_SHARE_GROUP_OFFSETS:
        return API_OFFSET_FETCH;
    case API_ALTER_SHARE_GROUP_OFFSETS:
    case API_OFFSET_DELETE:
        return API_OFFSET_COMMIT;
    case API_DELETE_ACLS:
        return API_CREATE_ACLS;
    default:
        return key;
    }
}

static bool site_has_node(const struct scene *site, const struct sim_process *process)
{
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        if (cluster_node(site->cluster, i) == process) {
            return true;
        }
    }
    return false;
}

static struct sim_mishap request_faults_see(void *context, const struct sim_process *client,
                                            const struct sim_process *server, struct bytes head)
{
    const struct request_faults *faults = context;
    const struct pair *pair = faults->pair;
    const bool to_source = faults->kind->to_source;

    if (sim_now_ns(pair->world) >= faults->until_ns || head.size < API_KEY_AT + sizeof(int16_t) ||
        kind_key((int16_t)load_u16(head.data + API_KEY_AT)) != faults->kind->key ||
        !site_has_node(&pair->sites[faults->site], client) ||
        site_has_node(&pair->sites[1 - faults->site], server) != to_source || !pair_chance(pair, faults->one_in)) {
        return (struct sim_mishap){.request_ns = 0};
    }
    const uint64_t delay_ns = sim_between(pair->world, DELAY_LEAST_NS, DELAY_MOST_NS);

    sim_reached(pair->world,
                to_source ? "mirror: request to the source fails" : "mirror: request within the mirror fails");
    switch (faults->fault) {
    case REQUEST_LATE:
        return (struct sim_mishap){.reset_ns = RESET_NS, .request_ns = delay_ns};
    case RESPONSE_LOST:
        return (struct sim_mishap){.reset_ns = RESET_NS, .response_ns = RESET_NS + 1};
    default:
        return (struct sim_mishap){.response_ns = faults->fault == RESPONSE_SLOW ? delay_ns : TIMED_OUT_NS};
    }
}

void request_faults_begin(struct request_faults *faults, struct pair *pair, bool comparing)
{
    const int32_t kinds = comparing ? COMPARING_KINDS : (int32_t)ARRAY_COUNT(request_kinds);

    *faults = (struct request_faults){.pair = pair, .site = pair_mirror(pair)};
    faults->kind = &request_kinds[pair_draw(pair, 0, kinds - 1)];
    faults->fault = pair_draw(pair, REQUEST_LATE, RESPONSE_TIMED_OUT);
    faults->one_in = pair_chance(pair, 4) ? 2 : 1;
    faults->until_ns = sim_now_ns(pair->world) + (uint64_t)pair_draw(pair, FAULTS_LEAST_MS, FAULTS_MOST_MS) * NS_PER_MS;
    pair->disturbed_ns = faults->until_ns + TIMED_OUT_NS;
    sim_say(pair->world, "%s to the %s has fault %d", api_find(faults->kind->key)->name,
            faults->kind->to_source ? "source" : "mirror", faults->fault);
    sim_tap_set(pair->world, (struct sim_tap){.see = request_faults_see, .context = faults});
}

/* Places for connections: see connection_limiter.h. */
#include "common/rpc/server/quota/connection_limiter.h"

#include "common/acl/ip_address.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/rpc/server/quota/quota_ledger.h"
#include "common/trace/trace.h"

#define LOAD(field) __atomic_load_n(&(field), __ATOMIC_RELAXED)
#define ADD(field) __atomic_add_fetch(&(field), 1, __ATOMIC_RELAXED)
#define SUBTRACT(field) __atomic_sub_fetch(&(field), 1, __ATOMIC_RELAXED)
/* A connection that would have to wait longer for its turn is closed. The first is Kafka's; instead of the second,
 * Kafka lets the listen backlog overflow. */
#define ADDRESS_WAIT_MAX_SECONDS 1
#define SERVER_WAIT_MAX_SECONDS 5

struct gate_address {
    uint64_t hash;
    uint32_t places;
    char text[NET_ADDRESS_TEXT_MAX]; /* without the port */
};

struct rpc_place {
    struct env_message message;
    struct rpc_gate *gate;
    struct gate_address *address; /* NULL: not counted */
    uint64_t delay_ns;
    enum { PLACE_UNCOUNTED, PLACE_RESERVED, PLACE_ON_TRIAL, PLACE_SETTLED } state;
    uint32_t holder; /* if it is settled */
};

void rpc_gate_init(struct rpc_gate *gate, struct env *env, uint32_t places_max, uint32_t places_per_address_max)
{
    *gate = (struct rpc_gate){.env = env,
                              .places_max = places_max,
                              .reserved_max = RPC_PLACES_RESERVED,
                              .places_limit = "max.connections",
                              .places_per_address_max = places_per_address_max};
    map_init(&gate->addresses);
}

void rpc_gate_deinit(struct rpc_gate *gate)
{
    ASSERT(gate->places == 0 && gate->addresses.count == 0);
    map_deinit(&gate->addresses);
}

static bool address_is(const void *value, const void *key)
{
    return strcmp(((const struct gate_address *)value)->text, key) == 0;
}

/* The entry of the peer's address, made if it is not there. */
static struct gate_address *gate_address_of(struct rpc_gate *gate, const struct net_accepted *accepted)
{
    char text[NET_ADDRESS_TEXT_MAX];
    struct gate_address *address;
    char *port;
    uint64_t hash;

    net_accepted_peer(gate->env->net, accepted, text);
    port = strrchr(text, ':');
    if (port != NULL) {
        *port = '\0';
    }
    hash = hash_keyed(text, strlen(text));
    address = map_find(&gate->addresses, hash, address_is, text);
    if (address == NULL) {
        address = memory_alloc_zero(1, sizeof(*address));
        address->hash = hash;
        memcpy(address->text, text, strlen(text) + 1);
        map_insert(&gate->addresses, hash, address);
    }
    return address;
}

static struct rpc_place *gate_refuse(const struct rpc_gate *gate, const struct net_accepted *accepted,
                                     const char *limit)
{
    char peer[NET_ADDRESS_TEXT_MAX];

    net_accepted_peer(gate->env->net, accepted, peer);
    trace_warn("connection_refused", T_TEXT("peer", peer), T_TEXT("limit", limit), T_UINT("open", gate->places));
    return NULL;
}

static bool gate_has_rates(const struct rpc_gate *gate)
{
    return gate->quotas != NULL && (gate->creation_rate > 0 || image_quota_count(*gate->image) > 0);
}

bool rpc_gate_is_narrow(const struct rpc_gate *gate)
{
    return gate->places >= gate->places_max || gate->places_per_address_max != UINT32_MAX || gate_has_rates(gate);
}

/* Charges a new connection and sets its delay. Returns NULL, or the name of the limit that refuses it. A refused
 * connection is not charged, so one address cannot use up the server's rate. */
static const char *gate_pace(struct rpc_gate *gate, const struct net_accepted *accepted, uint64_t *delay_ns)
{
    static const char *const names[] = {"connection_creation_rate", "max.connection.creation.rate"};
    static const double waits_max[] = {ADDRESS_WAIT_MAX_SECONDS, SERVER_WAIT_MAX_SECONDS};
    const uint64_t now_ns = env_now_ns(gate->env);
    char peer[NET_ADDRESS_TEXT_MAX];
    struct quota_client client = {0};
    struct quota_limit limits[2] = {{0}};

    net_accepted_peer(gate->env->net, accepted, peer);
    client.address = ip_address_of_peer(peer);
    limits[0] = quota_limit_find(*gate->image, QUOTA_CONNECTIONS, &client);
    if (gate->creation_rate > 0) {
        limits[1] = quota_limit_for_all(QUOTA_CONNECTIONS, gate->creation_rate);
    }
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        if (limits[i].key != 0 &&
            quota_ledger_balance(gate->quotas, &limits[i], now_ns) + waits_max[i] * limits[i].rate < 1) {
            quota_ledger_note(gate->quotas, &limits[i], &client, 0, now_ns);
            return names[i];
        }
    }
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        const uint64_t wait_ns = limits[i].key != 0 ? quota_ledger_charge(gate->quotas, &limits[i], 1, now_ns) : 0;

        if (wait_ns > 0) {
            quota_ledger_note(gate->quotas, &limits[i], &client, wait_ns, now_ns);
            *delay_ns = wait_ns > *delay_ns ? wait_ns : *delay_ns;
        }
    }
    return NULL;
}

static void place_free(struct rpc_place *place);

uint64_t rpc_place_delay_ns(const struct rpc_place *place)
{
    return place != NULL ? place->delay_ns : 0;
}

static uint32_t trials_max(const struct rpc_gate *gate)
{
    const uint32_t part = gate->places_max / 4;

    return part < 4 ? 4 : part < RPC_PLACES_ON_TRIAL ? part : RPC_PLACES_ON_TRIAL;
}

static void place_settle(struct rpc_place *place, uint32_t holder)
{
    place->state = PLACE_SETTLED;
    place->holder = holder;
    ADD(place->gate->settled);
    ADD(place->gate->settled_by[holder]);
}

static void place_uncount(struct rpc_place *place)
{
    if (place->state == PLACE_ON_TRIAL) {
        SUBTRACT(place->gate->on_trial);
    } else if (place->state == PLACE_SETTLED) {
        SUBTRACT(place->gate->settled);
        SUBTRACT(place->gate->settled_by[place->holder]);
    }
    place->state = place->state == PLACE_RESERVED ? PLACE_RESERVED : PLACE_UNCOUNTED;
}

struct rpc_place *rpc_gate_enter(struct rpc_gate *gate, const struct net_accepted *accepted, bool expected)
{
    const bool full = gate->places - gate->reserved >= gate->places_max;
    struct gate_address *address = NULL;
    struct rpc_place *place;
    const char *exceeded;

    if (full && (expected ? gate->reserved >= gate->reserved_max
                          : gate->places - gate->reserved - gate->places_max >= trials_max(gate))) {
        return gate_refuse(gate, accepted, gate->places_limit);
    }
    if (gate->places_per_address_max != UINT32_MAX) {
        address = gate_address_of(gate, accepted);
        if (address->places >= gate->places_per_address_max && !expected) {
            return gate_refuse(gate, accepted, "max.connections.per.ip");
        }
        address->places++;
    }
    gate->places++;
    place = memory_alloc_zero(1, sizeof(*place));
    place->gate = gate;
    place->address = address;
    exceeded = !expected && gate_has_rates(gate) ? gate_pace(gate, accepted, &place->delay_ns) : NULL;
    if (exceeded != NULL) {
        place_free(place);
        return gate_refuse(gate, accepted, exceeded);
    }
    if (!full) {
        place_settle(place, RPC_HOLDER_UNKNOWN);
    } else if (expected) {
        place->state = PLACE_RESERVED;
        gate->reserved++;
    } else {
        place->state = PLACE_ON_TRIAL;
        ADD(gate->on_trial);
    }
    return place;
}

struct rpc_gate *rpc_place_gate(const struct rpc_place *place)
{
    return place->gate;
}

bool rpc_place_is_on_trial(const struct rpc_place *place)
{
    return place->state == PLACE_ON_TRIAL;
}

/* Of the holders that can give way, the one with the most places. */
static uint32_t largest_holder(const struct rpc_gate *gate)
{
    uint32_t largest = RPC_HOLDER_UNKNOWN;

    for (uint32_t holder = RPC_HOLDER_FIRST; holder < RPC_HOLDERS; holder++) {
        largest = LOAD(gate->settled_by[holder]) > LOAD(gate->settled_by[largest]) ? holder : largest;
    }
    return largest;
}

bool rpc_place_claim(struct rpc_place *place, uint32_t holder)
{
    const struct rpc_gate *gate = place->gate;

    if (place->state != PLACE_ON_TRIAL && place->state != PLACE_SETTLED) {
        return true;
    }
    if (place->state == PLACE_ON_TRIAL && LOAD(gate->settled) >= gate->places_max) {
        const uint32_t own = holder == RPC_HOLDER_MEMBERS ? 0 : LOAD(gate->settled_by[holder]);

        if (holder == RPC_HOLDER_UNKNOWN || LOAD(gate->settled_by[largest_holder(gate)]) < own + 2) {
            return false;
        }
    }
    place_uncount(place);
    place_settle(place, holder);
    return true;
}

uint32_t rpc_gate_donor(const struct rpc_gate *gate)
{
    return LOAD(gate->settled) > gate->places_max ? largest_holder(gate) : RPC_HOLDERS;
}

bool rpc_place_yield(struct rpc_place *place)
{
    struct rpc_gate *gate = place->gate;
    uint32_t settled = LOAD(gate->settled);

    /* Several loops may look for a connection to close at the same time. */
    do {
        if (place->state != PLACE_SETTLED || settled <= gate->places_max) {
            return false;
        }
    } while (
        !__atomic_compare_exchange_n(&gate->settled, &settled, settled - 1, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
    SUBTRACT(gate->settled_by[place->holder]);
    place->state = PLACE_UNCOUNTED;
    return true;
}

bool rpc_gate_is_overfull(const struct rpc_gate *gate)
{
    return LOAD(gate->on_trial) > 0 || LOAD(gate->settled) > gate->places_max;
}

bool rpc_gate_trials_are_scarce(const struct rpc_gate *gate)
{
    return LOAD(gate->on_trial) > trials_max(gate) / 2;
}

void rpc_gate_log_refusal(const struct rpc_gate *gate, const char *peer)
{
    trace_warn("connection_refused", T_TEXT("peer", peer), T_TEXT("limit", gate->places_limit),
               T_UINT("open", LOAD(gate->settled)));
}

bool rpc_gate_wants_room(struct rpc_gate *gate)
{
    const uint64_t now_ns = env_now_ns(gate->env);

    if (gate->places < gate->places_max || now_ns - gate->room_ns < RPC_ROOM_PAUSE_NS) {
        return false;
    }
    gate->room_ns = now_ns;
    return true;
}

static void place_free(struct rpc_place *place)
{
    struct rpc_gate *gate = place->gate;
    struct gate_address *address = place->address;

    gate->places--;
    gate->reserved -= place->state == PLACE_RESERVED ? 1 : 0;
    if (address != NULL && --address->places == 0) {
        (void)map_remove(&gate->addresses, address->hash, address);
        memory_free(address);
    }
    memory_free(place);
}

static void place_came_back(struct env_message *message)
{
    place_free(CONTAINER_OF(message, struct rpc_place, message));
}

void rpc_place_leave(struct rpc_place *place, struct env *env)
{
    if (place == NULL) {
        return;
    }
    place_uncount(place);
    if (place->gate->env == env) {
        place_free(place);
        return;
    }
    place->message.deliver = place_came_back;
    env_post(place->gate->env, &place->message);
}

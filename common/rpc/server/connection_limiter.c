/* Places for connections: see connection_limiter.h. */
#include "common/rpc/server/connection_limiter.h"

#include "common/acl/ip_address.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/rpc/server/quota_ledger.h"
#include "common/trace/trace.h"

#define ROOM_PAUSE_NS (100 * NS_PER_MS)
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
};

void rpc_gate_init(struct rpc_gate *gate, struct env *env, uint32_t places_max, uint32_t places_per_address_max)
{
    *gate = (struct rpc_gate){.env = env,
                              .places_max = places_max,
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

struct rpc_place *rpc_gate_enter(struct rpc_gate *gate, const struct net_accepted *accepted, bool expected)
{
    const uint64_t places_max = gate->places_max + (expected ? UINT64_C(1) * RPC_PLACES_RESERVED : 0);
    struct gate_address *address = NULL;
    struct rpc_place *place;
    const char *exceeded;

    if (gate->places >= places_max) {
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
    return place;
}

bool rpc_gate_wants_room(struct rpc_gate *gate)
{
    const uint64_t now_ns = env_now_ns(gate->env);

    if (gate->places < gate->places_max || now_ns - gate->room_ns < ROOM_PAUSE_NS) {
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
    if (place->gate->env == env) {
        place_free(place);
        return;
    }
    place->message.deliver = place_came_back;
    env_post(place->gate->env, &place->message);
}

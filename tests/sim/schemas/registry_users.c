/* See registry_users.h. Schema number N has N as its documentation. */
#include "tests/sim/schemas/registry_users.h"

#include "common/base/assert.h"
#include "common/schema/registry/registry.h"
#include "tests/sim/clients/caller.h"
#include "tests/sim/situations.h"
#include "tests/sim/world/world.h"
#include "wire/describe_cluster.h"

#include <stdio.h>
#include <stdlib.h>

WORKLOAD_SITUATIONS("registry", "registry: acknowledged", "registry: acknowledged to two writers", "registry: found",
                    "registry: unavailable", "registry: id served without a leader", "registry: deleted permanently",
                    "registry: lost with the source");

#define REGISTRY_USERS 3
#define MODELED_SCHEMAS_MAX 8192
#define SHARED_SUBJECTS 3

enum registry_step { STEP_REGISTER, STEP_BY_ID, STEP_BY_VERSION, STEP_BY_TEXT, STEP_DELETE, STEP_PURGE };

struct modeled_schema {
    int32_t id; /* 0: not acknowledged */
    int32_t version;
    bool temporary; /* it has a subject of its own, which is deleted */
    bool copied;
    bool may_be_lost;
};

struct registry_user {
    struct caller caller;
    struct registry_users *users;
    unsigned site;
    enum registry_step step; /* of the last request */
    int32_t number;
    bool succeeded;
    char target[96];
    char body[160];
    struct describe_cluster_request_registry request;
};

struct registry_users {
    struct pair *pair;
    struct registry_user each[SITES][REGISTRY_USERS];
    struct modeled_schema schemas[MODELED_SCHEMAS_MAX];
    int32_t count;
    int32_t newest;    /* the number that was acknowledged last */
    int32_t first_new; /* of this period of work */
    bool working;
    /* An audit asks each node of its site for each schema. */
    struct registry_user *auditor;
    int32_t audited;
};

static bool schema_is_promised(const struct modeled_schema *schema)
{
    return schema->id != 0 && !schema->temporary && !schema->may_be_lost;
}

static void user_check_schema(const struct registry_user *user, const struct json_value *body, struct arena *arena)
{
    struct registry_users *users = user->users;
    struct modeled_schema *schema = &users->schemas[user->number];
    struct sim_world *world = users->pair->world;
    const int32_t id = schema_member_int32(body, "id");
    const int32_t version = schema_member_int32(body, "version");

    if (strstr(arena_copy_string(arena, schema_member_text(body, "schema")).data,
               arena_format(arena, "\"%d\"", user->number).data) == NULL) {
        sim_fail(world, "R2: %s returns %.*s for schema %d", user->target, STRING_ARGS(body->source), user->number);
    }
    if (user->step != STEP_BY_ID && schema_is_promised(schema) && (id != schema->id || version != schema->version)) {
        sim_fail(world, "R3: schema %d had the id %d and the version %d, but now %d and %d", user->number, schema->id,
                 schema->version, id, version);
    }
    if (user->step != STEP_REGISTER) {
        const bool unled = user->step == STEP_BY_ID && pair_leader(users->pair, user->site, SCHEMAS_TOPIC, 0) == NULL;

        sim_reached(world, unled ? "registry: id served without a leader" : "registry: found");
        return;
    }
    for (int32_t i = 0; i < users->count; i++) {
        if (i != user->number && users->schemas[i].id == id) {
            sim_fail(world, "R1: the id %d was given to the schemas %d and %d", id, i, user->number);
        }
    }
    sim_reached(world, schema->id != 0 ? "registry: acknowledged to two writers" : "registry: acknowledged");
    schema->id = id;
    schema->version = version;
    users->newest = user->number;
}

static void user_done(void *context, const void *message)
{
    const struct describe_cluster_response *response = message;
    struct registry_user *user = context;
    const struct modeled_schema *schema = &user->users->schemas[user->number];
    struct sim_world *world = user->users->pair->world;
    struct json_value *body = NULL;
    struct arena arena;
    size_t error_at = 0;

    if (response == NULL || response->registry->status == 503) {
        sim_reached(world, "registry: unavailable");
        return;
    }
    const struct string text = {(const char *)response->registry->body.data, response->registry->body.size};

    arena_init(&arena, SIZE_MAX / 2);
    const enum status status = json_read(text, &arena, &body, &error_at);

    ASSERT(status == STATUS_OK);
    user->succeeded = response->registry->status == 200;
    if (user->succeeded && user->step < STEP_DELETE) {
        user_check_schema(user, body, &arena);
    } else if (user->succeeded && user->step == STEP_PURGE) {
        sim_reached(world, "registry: deleted permanently");
    } else if (!user->succeeded && (user->step != STEP_BY_ID || schema_is_promised(schema))) {
        sim_fail(world, "R3: %s for schema %d gets %.*s", user->target, user->number, STRING_ARGS(text));
    } else if (!user->succeeded && !schema->temporary) {
        sim_reached(world, "registry: lost with the source");
    }
    user->users->audited += user->users->auditor == user && user->succeeded;
    arena_deinit(&arena);
}

static void user_send(struct registry_user *user, struct rpc_client *rpc)
{
    static const char *const METHODS[] = {"POST", "GET", "GET", "POST", "DELETE", "DELETE"};
    static const char *const ENDINGS[] = {"/versions", "", "", "", "", "?permanent=true"};
    const struct modeled_schema *schema = &user->users->schemas[user->number];
    const int32_t subject = schema->temporary ? SHARED_SUBJECTS + user->number : user->number % SHARED_SUBJECTS;

    if (user->step == STEP_BY_ID) {
        (void)snprintf(user->target, sizeof(user->target), "/schemas/ids/%d", schema->id);
    } else if (user->step == STEP_BY_VERSION) {
        (void)snprintf(user->target, sizeof(user->target), "/subjects/s%d/versions/%d", subject, schema->version);
    } else {
        (void)snprintf(user->target, sizeof(user->target), "/subjects/s%d%s", subject, ENDINGS[user->step]);
    }
    (void)snprintf(user->body, sizeof(user->body),
                   "{\"schema\":\"{\\\"type\\\":\\\"record\\\",\\\"name\\\":\\\"R\\\",\\\"doc\\\":\\\"%d\\\","
                   "\\\"fields\\\":[]}\"}", user->number);
    user->request = (struct describe_cluster_request_registry){.method = string_of(METHODS[user->step]),
                                                               .target = string_of(user->target),
                                                               .body = bytes_of_string(string_of(user->body))};
    user->succeeded = false;
    caller_send(&user->caller, rpc, API_DESCRIBE_CLUSTER, 0,
                &(struct describe_cluster_request){.endpoint_type = 1, .registry = &user->request, .registry_count = 1},
                user_done);
}

static void user_choose(struct registry_user *user)
{
    struct registry_users *users = user->users;
    const struct caller *caller = &user->caller;

    if (user->succeeded && users->schemas[user->number].temporary &&
        (user->step == STEP_REGISTER || user->step == STEP_DELETE)) {
        user->step = user->step == STEP_REGISTER ? STEP_DELETE : STEP_PURGE;
        return;
    }
    user->number = caller_chance(caller, 3) ? caller_draw(caller, 0, users->count) : users->newest;
    if (users->schemas[user->number].id != 0 && !caller_chance(caller, 3)) {
        user->step = schema_is_promised(&users->schemas[user->number])
                         ? (enum registry_step)caller_draw(caller, STEP_BY_ID, STEP_BY_TEXT)
                         : STEP_BY_ID;
        return;
    }
    if (users->count == users->first_new || users->schemas[users->count - 1].temporary || !caller_chance(caller, 4)) {
        ASSERT(users->count + 1 < MODELED_SCHEMAS_MAX);
        users->schemas[users->count++].temporary = caller_chance(caller, 3);
    }
    user->number = users->count - 1;
    user->step = STEP_REGISTER;
}

/* Skips what the audit need not ask for. */
static bool users_have_audited(void *context)
{
    struct registry_users *users = context;
    const int32_t end = users->count * (int32_t)users->auditor->caller.options.scene->shape.nodes;

    while (users->audited < end && !schema_is_promised(&users->schemas[users->audited % users->count])) {
        users->audited++;
    }
    return users->audited == end;
}

static void user_act(void *context)
{
    struct registry_user *user = context;
    struct registry_users *users = user->users;
    const struct scene *site = user->caller.options.scene;
    const bool audits = users->auditor == user && !users_have_audited(users);

    if (!audits && (!users->working || user->site != users->pair->source)) {
        return;
    }
    const int32_t node =
        audits ? users->audited / users->count : caller_draw(&user->caller, 0, (int32_t)site->shape.nodes - 1);
    struct rpc_client *rpc = agent_reach(&user->caller.agent, string_of(site->hosts[node]), CLUSTER_NODE_PORT);

    if (rpc == NULL) {
        return;
    }
    if (audits) {
        user->number = users->audited % users->count;
        user->step = caller_chance(&user->caller, 8) ? STEP_BY_VERSION : STEP_BY_ID;
    } else {
        user_choose(user);
    }
    user->caller.options.pace_most_ns = (audits ? 1 : 200) * NS_PER_MS;
    user_send(user, rpc);
}

struct registry_users *registry_users_create(struct pair *pair)
{
    struct registry_users *users = sim_alloc(sizeof(*users));

    users->pair = pair;
    for (unsigned i = 0; i < SITES * REGISTRY_USERS; i++) {
        struct registry_user *user = &users->each[i / REGISTRY_USERS][i % REGISTRY_USERS];

        user->users = users;
        user->site = i / REGISTRY_USERS;
        caller_add(&user->caller, "serializer", i + 1,
                   &(struct caller_options){.scene = &pair->sites[user->site],
                                            .pace_most_ns = 200 * NS_PER_MS,
                                            .act = user_act,
                                            .context = user});
        sim_process_start(user->caller.process);
    }
    return users;
}

static bool users_have_registered(void *context)
{
    const struct registry_users *users = context;

    return users->newest >= users->first_new && users->schemas[users->newest].id != 0;
}

bool registry_users_work(struct registry_users *users)
{
    users->first_new = users->count;
    users->working = true;
    return pair_await(users->pair, users_have_registered, users, "a new schema is registered");
}

static bool users_are_idle(void *context)
{
    struct registry_users *users = context;
    bool idle = true;

    for (unsigned i = 0; i < REGISTRY_USERS; i++) {
        struct registry_user *user = &users->each[users->pair->source][i];

        idle = idle && !user->caller.pending;
        user->succeeded = false; /* a deletion is not continued after a loss */
    }
    return idle;
}

bool registry_users_pause(struct registry_users *users)
{
    users->working = false;
    return pair_await(users->pair, users_are_idle, users, "the registry's users have their responses");
}

bool registry_users_audit(struct registry_users *users, unsigned site)
{
    users->auditor = &users->each[site][0];
    users->audited = 0;
    const bool well = pair_await(users->pair, users_have_audited, users, "R4: every node serves every schema");

    users->auditor->caller.options.pace_most_ns = 200 * NS_PER_MS;
    users->auditor = NULL;
    return well;
}

void registry_users_note_copied(struct registry_users *users)
{
    for (int32_t i = 0; i < users->count; i++) {
        users->schemas[i].copied = true;
    }
}

void registry_users_note_loss(struct registry_users *users)
{
    for (int32_t i = 0; i < users->count; i++) {
        users->schemas[i].may_be_lost |= !users->schemas[i].copied;
    }
}

/* Quorums whose members change, in the small world: scripts for the rules of core_members.c, and seeds. */
#include "common/base/memory.h"
#include "controller/quorum/members.h"
#include "tests/unit/quorum/world_parts.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include <stdlib.h>

#define NODES 5

struct request {
    struct quorum_change change;
    bool pending;
    enum status status;
};

static struct world *world_create(uint64_t seed, int voters, int nodes)
{
    struct world *world = memory_alloc_zero(1, sizeof(*world));

    world_init(world, seed, nodes);
    world->options.voter_count = voters;
    world->dynamic = true;
    world_start_all(world);
    world_run(world, 5 * NS_PER_SECOND);
    return world;
}

static void world_destroy(struct world *world)
{
    assert_string_equal(world->violation, "");
    world_deinit(world);
    memory_free(world);
}

static const struct quorum_members *members_at(const struct world *world, int node)
{
    return quorum_current_members(world->nodes[node].quorum);
}

static bool votes_at(const struct world *world, int node, int id)
{
    const struct quorum_member *member = members_find(members_at(world, node), id);

    return member != NULL && member->votes;
}

static void request_done(struct quorum_change *change, enum status status)
{
    struct request *request = CONTAINER_OF(change, struct request, change);

    request->pending = false;
    request->status = status;
}

static void request_start(struct world *world, int node, struct request *request, enum quorum_change_kind kind, int id)
{
    request->change = (struct quorum_change){.kind = kind, .id = id, .timeout_ms = 2000, .done = request_done};
    request->status = quorum_change(world->nodes[node].quorum, &request->change);
    request->pending = request->status == STATUS_OK;
}

static enum status ask(struct world *world, enum quorum_change_kind kind, int id)
{
    struct request request;

    assert_int_not_equal(world_leader(world), -1);
    request_start(world, world_leader(world), &request, kind, id);
    for (int i = 0; i < 1000 && request.pending; i++) {
        world_run(world, 10 * NS_PER_MS);
    }
    assert_false(request.pending);
    world_run(world, 100 * NS_PER_MS);
    return request.status;
}

static void isolate(struct world *world, int node, bool cut)
{
    for (int i = 0; i < world->node_count; i++) {
        world->cut[node][i] = world->cut[i][node] = cut;
    }
}

static bool commits(struct world *world)
{
    const uint64_t answered = world->answered_ok;

    for (int i = 0; i < 60 && world->answered_ok == answered && world->violation[0] == '\0'; i++) {
        if (world_leader(world) >= 0) {
            world_propose(world, world_leader(world), 20);
        }
        world_run(world, NS_PER_SECOND);
    }
    return world->answered_ok > answered;
}

static void a_quorum_stays_static_until_its_first_change(void **state)
{
    struct world *world = world_create(1, 3, 3);
    const int follower = (world_leader(world) + 1) % 3;

    (void)state;
    assert_int_equal(ask(world, QUORUM_TRANSFER, follower), STATUS_OK);
    assert_int_equal(world_leader(world), follower);
    assert_int_equal(members_at(world, follower)->lineage, 0);
    assert_int_equal(members_at(world, follower)->list[2].directory_id.data[0], 3);
    quorum_allow_changes(world->nodes[follower].quorum, false);
    assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, (follower + 1) % 3), STATUS_UNSUPPORTED);
    world_destroy(world);
}

/* Restarts the node with bootstrap addresses, and with `host` as its own. */
static bool restart_at(struct world *world, int node, const char *host)
{
    if (world->nodes[node].quorum != NULL) {
        world_crash(world, node, MEMORY_CRASH_KEEPS);
    }
    world->nodes[node].joins = true;
    memcpy(world->options.voters[node].host, host, strlen(host) + 1);
    return world_start(world, node);
}

static void a_voter_that_moves_gets_its_address_into_the_log(void **state)
{
    struct world *world = world_create(1, 3, 3);

    (void)state;
    assert_true(restart_at(world, 2, "moved"));
    world_run(world, 5 * NS_PER_SECOND);
    for (int node = 0; node < 3; node++) {
        assert_int_not_equal(members_at(world, node)->lineage, 0);
        assert_string_equal(members_find(members_at(world, node), 2)->host, "moved");
    }
    world_destroy(world);
}

static void a_voter_that_moves_only_in_its_own_list_is_reported(void **state)
{
    struct world *world = world_create(1, 3, 3);

    (void)state;
    assert_int_equal(quorum_find_trouble(world->nodes[0].quorum).moved_id, QUORUM_ID_UNKNOWN);
    world_crash(world, 2, MEMORY_CRASH_KEEPS);
    world->options.voters[2].host[0] = 'm';
    assert_true(world_start(world, 2));
    world_run(world, 5 * NS_PER_SECOND);
    assert_int_equal(quorum_find_trouble(world->nodes[0].quorum).moved_id, 2);
    world_destroy(world);
}

static void a_controller_without_an_address_uses_the_one_in_its_log(void **state)
{
    struct world *world = world_create(1, 3, 4);

    (void)state;
    assert_true(restart_at(world, 2, ""));
    world_run(world, 5 * NS_PER_SECOND);
    assert_string_equal(members_find(members_at(world, 0), 2)->host, "n");
    world_crash(world, 2, MEMORY_CRASH_KEEPS);
    world_replace_disk(world, 2);
    assert_false(restart_at(world, 2, ""));
    assert_non_null(strstr(world->nodes[2].fatal_text, "advertised.listeners"));
    world_destroy(world);
}

static void one_voter_grows_to_five_and_all_of_the_first_ones_leave(void **state)
{
    struct world *world = world_create(2, 1, NODES);

    (void)state;
    assert_int_equal(members_at(world, 0)->count, NODES);
    assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, 0), STATUS_INVALID);
    for (int id = 1; id < NODES; id++) {
        assert_int_equal(ask(world, QUORUM_ADD_VOTER, id), STATUS_OK);
    }
    assert_int_equal(ask(world, QUORUM_ADD_VOTER, 4), STATUS_EXISTS);
    assert_int_equal(ask(world, QUORUM_ADD_VOTER, 9), STATUS_TIMEOUT);
    assert_int_equal(ask(world, QUORUM_FORGET, 1), STATUS_INVALID);
    assert_int_equal(ask(world, QUORUM_TRANSFER, 4), STATUS_OK);
    for (int id = 0; id < 2; id++) {
        assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, id), STATUS_OK);
        assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, id), STATUS_NOT_FOUND);
        world_crash(world, id, MEMORY_CRASH_KEEPS);
    }
    assert_int_equal(ask(world, QUORUM_FORGET, 0), STATUS_OK);
    assert_int_equal(members_at(world, 4)->count, 4);
    world_run(world, 30 * NS_PER_SECOND);
    assert_int_equal(members_at(world, 4)->count, 3);
    for (int id = 2; id < NODES; id++) {
        world_crash(world, id, MEMORY_CRASH_LOSES);
    }
    assert_true(world_start(world, 2) && world_start(world, 3));
    assert_true(commits(world));
    world_destroy(world);
}

static void no_change_leaves_the_quorum_without_a_running_majority(void **state)
{
    struct world *world = world_create(3, 3, 4);
    const int dead = (world_leader(world) + 1) % 3;

    (void)state;
    world_crash(world, dead, MEMORY_CRASH_LOSES);
    isolate(world, 3, true);
    world_run(world, NS_PER_SECOND);
    assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, (dead + 1) % 3), STATUS_TIMEOUT);
    assert_int_equal(ask(world, QUORUM_ADD_VOTER, 3), STATUS_TIMEOUT);
    isolate(world, 3, false);
    world_run(world, 8 * NS_PER_SECOND);
    assert_int_equal(ask(world, QUORUM_ADD_VOTER, 3), STATUS_OK);
    assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, dead), STATUS_OK);
    assert_true(commits(world));
    world_destroy(world);
}

static void a_voter_that_has_just_died_is_not_counted(void **state)
{
    struct world *world = world_create(3, 3, 3);
    const int dead = (world_leader(world) + 1) % 3;

    (void)state;
    world_crash(world, dead, MEMORY_CRASH_LOSES);
    assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, (dead + 1) % 3), STATUS_TIMEOUT);
    assert_true(commits(world));
    world_destroy(world);
}

/* The removal would leave the leader as the only voter with a log. */
static void a_voter_with_a_new_disk_is_not_counted(void **state)
{
    struct world *world = world_create(3, 3, 3);
    const int leader = world_leader(world);
    const int replaced = (leader + 1) % 3;
    const int intact = (leader + 2) % 3;

    (void)state;
    world_crash(world, replaced, MEMORY_CRASH_LOSES);
    world_replace_disk(world, replaced);
    assert_true(world_start(world, replaced));
    /* The leader steps down, because the voter is refilled only in the next term. */
    assert_int_equal(ask(world, QUORUM_REMOVE_VOTER, intact), STATUS_NOT_LEADER);
    assert_true(votes_at(world, leader, intact));
    assert_true(commits(world));
    world_destroy(world);
}

/* Returns when the voters have responded, just before the leader checks the request again and makes the change. */
static void request_until_due(struct world *world, int node, struct request *request, enum quorum_change_kind kind,
                              int id)
{
    request_start(world, node, request, kind, id);
    world_run(world, world->options.heartbeat_ms * NS_PER_MS - 1);
}

/* Rule 2: only the leader has the entry that makes it need the other's vote. */
static void a_voter_that_has_not_heard_of_its_addition_votes(void **state)
{
    struct world *world = world_create(4, 1, 2);
    struct request request;

    (void)state;
    request_until_due(world, 0, &request, QUORUM_ADD_VOTER, 1);
    isolate(world, 1, true);
    world_run(world, 2 * NS_PER_SECOND);
    assert_int_equal(request.status, STATUS_UNKNOWN_OUTCOME);
    assert_true(votes_at(world, 0, 1) && !votes_at(world, 1, 1));
    world_crash(world, 0, MEMORY_CRASH_KEEPS);
    world_heal(world);
    assert_true(commits(world));
    assert_true(votes_at(world, 1, 1));
    world_destroy(world);
}

/* Rule 3: the leader dies while only the voter that it removes could have got the entry. */
static void a_voter_hears_of_its_removal_only_when_that_is_committed(void **state)
{
    struct world *world = world_create(5, 4, 4);
    const int leader = world_leader(world);
    struct request request;

    (void)state;
    request_until_due(world, leader, &request, QUORUM_REMOVE_VOTER, (leader + 1) % 4);
    world->cut[leader][(leader + 2) % 4] = world->cut[leader][(leader + 3) % 4] = true;
    world_run(world, 100 * NS_PER_MS);
    assert_false(votes_at(world, leader, (leader + 1) % 4));
    world_crash(world, leader, MEMORY_CRASH_KEEPS);
    assert_true(commits(world));
    world_destroy(world);
}

static void an_observer_with_a_new_disk_joins_again(void **state)
{
    struct world *world = world_create(6, 1, 2);

    (void)state;
    assert_true(commits(world));
    world_crash(world, 1, MEMORY_CRASH_LOSES);
    world_replace_disk(world, 1);
    world_heal(world);
    world_run(world, 10 * NS_PER_SECOND);
    assert_true(world_is_even(world));
    assert_int_equal(world->elections, 1);
    assert_int_equal(ask(world, QUORUM_ADD_VOTER, 1), STATUS_OK);
    world_destroy(world);
}

static void an_unregistered_controller_stays_away_after_an_election(void **state)
{
    struct world *world = world_create(8, 3, 4);
    const int successor = (world_leader(world) + 1) % 3;

    (void)state;
    /* The restart makes its hello recent enough for the followers to remember it. */
    world_crash(world, 3, MEMORY_CRASH_KEEPS);
    assert_true(world_start(world, 3));
    world_run(world, NS_PER_SECOND);
    world_crash(world, 3, MEMORY_CRASH_KEEPS);
    assert_int_equal(ask(world, QUORUM_FORGET, 3), STATUS_OK);
    assert_int_equal(ask(world, QUORUM_TRANSFER, successor), STATUS_OK);
    world_run(world, NS_PER_SECOND);
    assert_null(members_find(members_at(world, successor), 3));
    assert_true(world_start(world, 3));
    world_run(world, 2 * NS_PER_SECOND);
    assert_non_null(members_find(members_at(world, successor), 3));
    world_destroy(world);
}

/* Crashes the node and gives it an empty disk, and bootstrap addresses in place of its list of voters. */
static void lose_disk(struct world *world, int node)
{
    if (world->nodes[node].quorum != NULL) {
        world_crash(world, node, MEMORY_CRASH_LOSES);
    }
    world_replace_disk(world, node);
    world->nodes[node].joins = true;
}

/* Node 0 leads `voters` of the nodes. Node `absent` crashes, and the others grow to five voters and commit. */
static struct world *grow_without(int voters, int absent)
{
    struct world *world = world_create(7, voters, NODES);

    assert_int_equal(ask(world, QUORUM_TRANSFER, 0), STATUS_OK);
    if (voters == 1) {
        assert_int_equal(ask(world, QUORUM_ADD_VOTER, absent), STATUS_OK);
    }
    world_crash(world, absent, MEMORY_CRASH_KEEPS);
    for (int id = voters; id < NODES; id++) {
        assert_true(id == absent || ask(world, QUORUM_ADD_VOTER, id) == STATUS_OK);
    }
    assert_true(commits(world));
    return world;
}

/* Runs only the nodes up to `last`, which must not elect a leader; then all of them, which must recover. */
static void assert_minority_waits(struct world *world, int last)
{
    const uint64_t elections = world->elections;

    for (int id = 0; id < NODES; id++) {
        if (world->nodes[id].quorum != NULL) {
            world_crash(world, id, MEMORY_CRASH_KEEPS);
        }
        assert_true(id > last || world_start(world, id));
    }
    world_run(world, 20 * NS_PER_SECOND);
    assert_int_equal(world->elections, elections);
    world_heal(world);
    assert_true(commits(world));
    world_run(world, 10 * NS_PER_SECOND);
    assert_true(world_is_even(world));
    world_destroy(world);
}

static void two_new_disks_do_not_elect_a_voter_that_missed_a_change(void **state)
{
    struct world *world = grow_without(3, 2);

    (void)state;
    lose_disk(world, 0);
    lose_disk(world, 1);
    assert_minority_waits(world, 2);
}

static void one_new_disk_does_not_complete_an_outdated_even_majority(void **state)
{
    struct world *world = grow_without(2, 1);

    (void)state;
    lose_disk(world, 0);
    assert_minority_waits(world, 1);
}

/* The log begins with a quorum of node 0 alone, which is all that its new disk knows for a while. */
static void the_first_voter_does_not_lead_alone_while_it_catches_up(void **state)
{
    (void)state;
    for (int restarts = 0; restarts < 2; restarts++) {
        struct world *world = grow_without(1, 4);

        lose_disk(world, 0);
        world->options.inflight_entries_max = 1;
        for (int id = 1; id < NODES; id++) {
            if (id != 4) {
                world_crash(world, id, MEMORY_CRASH_KEEPS);
            }
            assert_true(world_start(world, id));
        }
        assert_true(commits(world) && world_start(world, 0));
        for (int i = 0; i < 1000000 && members_at(world, 0)->count == 0; i++) {
            world_run(world, NS_PER_MS / 100);
        }
        isolate(world, 0, true);
        world_run(world, 50 * NS_PER_MS);
        assert_true(votes_at(world, 0, 0) && members_voter_count(members_at(world, 0)) == 1);
        if (restarts > 0) {
            world_crash(world, 0, MEMORY_CRASH_KEEPS);
            assert_true(world_start(world, 0));
        }
        world_run(world, 5 * NS_PER_SECOND);
        assert_false(world->nodes[0].leader);
        assert_minority_waits(world, 0);
    }
}

/* The node stays down until a leader that still counts its acknowledgements has stepped down. */
static void lose_any_disk(struct world *world)
{
    const int node = (int)prng_below(&world->prng, NODES);

    lose_disk(world, node);
    world->nodes[node].down_until_ns = world->now_ns + 3 * world->options.election_timeout_ms * NS_PER_MS;
}

/* One request at a time, to any node that believes it leads. */
static void shake_with_changes(struct world *world, struct request *request, bool loses_disks)
{
    static const enum quorum_change_kind kinds[] = {QUORUM_ADD_VOTER,    QUORUM_ADD_VOTER, QUORUM_REMOVE_VOTER,
                                                    QUORUM_REMOVE_VOTER, QUORUM_FORGET,    QUORUM_TRANSFER};

    for (int round = 0; round < 200 && world->violation[0] == '\0'; round++) {
        const int node = (int)prng_below(&world->prng, NODES);
        const enum quorum_change_kind kind = kinds[prng_below(&world->prng, ARRAY_COUNT(kinds))];
        const int leader = world->nodes[node].leader ? node : world_leader(world);

        if (!request->pending && leader >= 0 && !node_is_paused(&world->nodes[leader])) {
            request_start(world, leader, request, kind, (int)prng_below(&world->prng, NODES));
            request->change.timeout_ms = 100;
        }
        world_shake(world, 100 * NS_PER_MS);
        if (loses_disks && prng_below(&world->prng, 40) == 0) {
            lose_any_disk(world);
        }
    }
}

static bool all_agree(const struct world *world)
{
    bool agree = world_is_even(world);

    for (int i = 0; i < NODES * NODES && agree; i++) {
        agree = members_at(world, i / NODES)->count == NODES &&
                votes_at(world, i / NODES, i % NODES) == votes_at(world, 0, i % NODES);
    }
    return agree;
}

/* After lost disks the quorum may have no majority left, so only its safety is checked then. */
static bool run_seed(uint64_t seed, bool loses_disks)
{
    struct world *world = world_create(seed, seed % 2 == 0 ? 3 : 1, NODES);
    struct request request = {.pending = false};
    bool good;

    world->options.snapshot_bytes = 10000 * (1 + seed % 10);
    world->faults =
        (struct world_faults){.lose = true, .reorder = seed % 3 == 0, .cut = true, .crash = true, .pause = true};
    shake_with_changes(world, &request, loses_disks);
    if (loses_disks) {
        world_run(world, NS_PER_SECOND); /* world_heal ignores down_until_ns */
    }
    world_heal(world);
    good = commits(world);
    for (int i = 0; i < 60 && good && !all_agree(world); i++) {
        world_run(world, NS_PER_SECOND);
    }
    good = ((good && all_agree(world)) || loses_disks) && world->violation[0] == '\0';
    if (!good) {
        print_message("seed %llu, %d nodes: %s\n", (unsigned long long)seed, NODES,
                      world->violation[0] != '\0' ? world->violation : "does not recover after the faults end");
    }
    world_deinit(world);
    memory_free(world);
    return good;
}

/* MILLRACE_SEEDS=COUNT and MILLRACE_SEED=FIRST widen or replay a run. */
static void run_seeds(bool loses_disks)
{
    const char *first_text = getenv("MILLRACE_SEED");
    const char *count_text = getenv("MILLRACE_SEEDS");
    const uint64_t first = first_text != NULL ? strtoull(first_text, NULL, 10) : 1;
    const uint64_t count = count_text != NULL ? strtoull(count_text, NULL, 10) : 30;
    int failing = 0;

    for (uint64_t seed = first; seed < first + count; seed++) {
        failing += !run_seed(seed, loses_disks);
    }
    assert_int_equal(failing, 0);
}

static void members_change_under_all_faults(void **state)
{
    (void)state;
    run_seeds(false);
}

static void lost_disks_never_undo_a_committed_entry(void **state)
{
    (void)state;
    run_seeds(true);
}

static void a_configuration_with_any_changed_byte_is_refused_or_read_as_it_is(void **state)
{
    const struct quorum_members members = {
        .lineage = 0xabc, .count = 2, .list = {{7, true, {{1}}, "a.example", 9093}, {12, false, {{2}}, "::1", 1}}};
    struct quorum_members read;
    struct buffer encoded = {0};

    (void)state;
    members_encode(&members, &encoded);
    assert_true(members_decode(buffer_bytes(&encoded), &read));
    assert_true(read.lineage == 0xabc && read.list[0].votes && !read.list[1].votes && read.list[1].id == 12);
    assert_string_equal(read.list[1].host, "::1");
    for (size_t at = 0; at < encoded.size; at++) {
        assert_false(members_decode(bytes_of(encoded.data, at), &read));
        for (int value = 0; value < 256; value++) {
            encoded.data[at]++;
            if (members_decode(buffer_bytes(&encoded), &read)) {
                assert_true(read.count == 2 && read.list[0].id == 7 && read.list[1].id == 12 && read.lineage == 0xabc);
            }
        }
    }
    buffer_deinit(&encoded);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_quorum_stays_static_until_its_first_change),
        cmocka_unit_test(a_voter_that_moves_gets_its_address_into_the_log),
        cmocka_unit_test(a_voter_that_moves_only_in_its_own_list_is_reported),
        cmocka_unit_test(a_controller_without_an_address_uses_the_one_in_its_log),
        cmocka_unit_test(one_voter_grows_to_five_and_all_of_the_first_ones_leave),
        cmocka_unit_test(no_change_leaves_the_quorum_without_a_running_majority),
        cmocka_unit_test(a_voter_that_has_just_died_is_not_counted),
        cmocka_unit_test(a_voter_with_a_new_disk_is_not_counted),
        cmocka_unit_test(a_voter_that_has_not_heard_of_its_addition_votes),
        cmocka_unit_test(a_voter_hears_of_its_removal_only_when_that_is_committed),
        cmocka_unit_test(an_observer_with_a_new_disk_joins_again),
        cmocka_unit_test(an_unregistered_controller_stays_away_after_an_election),
        cmocka_unit_test(two_new_disks_do_not_elect_a_voter_that_missed_a_change),
        cmocka_unit_test(one_new_disk_does_not_complete_an_outdated_even_majority),
        cmocka_unit_test(the_first_voter_does_not_lead_alone_while_it_catches_up),
        cmocka_unit_test(members_change_under_all_faults),
        cmocka_unit_test(lost_disks_never_undo_a_committed_entry),
        cmocka_unit_test(a_configuration_with_any_changed_byte_is_refused_or_read_as_it_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

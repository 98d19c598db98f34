/* Handshakes: who gets in, who does not, and what both sides are told. What streams do afterwards test_stream.c asks of
 * plain ones and of these. */
#include "common/tls/authority.h"
#include "common/tls/tls.h"
#include "tests/unit/runtime/ends.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define DAY_S 86400

/* An authority, and one that nobody trusts. */
struct room {
    struct world world;
    struct authority_pair authority;
    struct authority_pair stranger;
    int64_t now_s;
};

static struct string text_of(const struct buffer *buffer)
{
    return (struct string){(const char *)buffer->data, buffer->size};
}

static int room_open(void **state)
{
    const struct certificate_request wish = {.name = "root", .until_s = UINT32_MAX};
    struct world *world;
    struct room *room = memory_alloc_zero(1, sizeof(*room));

    (void)world_open((void **)&world);
    room->world = *world;
    env_timer_init(&room->world.guard, world_lose_patience, &room->world);
    memory_free(world);
    room->now_s = time(NULL);
    authority_pair_init(&room->authority);
    authority_pair_init(&room->stranger);
    assert_true(authority_issue(NULL, &wish, &room->authority));
    assert_true(authority_issue(NULL, &wish, &room->stranger));
    *state = room;
    return 0;
}

static int room_close(void **state)
{
    struct room *room = *state;

    runtime_loop_destroy(room->world.loop);
    runtime_workers_destroy(room->world.workers);
    authority_pair_deinit(&room->authority);
    authority_pair_deinit(&room->stranger);
    memory_free(room);
    return 0;
}

/* One side's credentials. The default is a certificate for 127.0.0.1 by the authority that all trust. */
struct side {
    const char *name;             /* NULL: no certificate */
    const char *host;
    const struct authority_pair *by;
    int64_t until_s;
    enum tls_client_auth client_auth;
    bool only_old;
    bool only_new;
    bool any_host;
};

static struct tls *side_create(struct room *room, const struct side *side)
{
    const char *hosts[] = {side->host != NULL ? side->host : "127.0.0.1", NULL};
    const struct certificate_request wish = {.name = side->name,
                                             .hosts = hosts,
                                             .from_s = room->now_s - 30 * DAY_S,
                                             .until_s = side->until_s != 0 ? side->until_s : room->now_s + DAY_S};
    struct tls_settings settings = {.client_auth = side->client_auth,
                                    .accepts = side->name != NULL,
                                    .any_host = side->any_host,
                                    .old_version = !side->only_new,
                                    .new_version = !side->only_old};
    char problem[TLS_PROBLEM_MAX] = "";
    struct authority_pair pair;
    struct tls *tls;

    authority_pair_init(&pair);
    settings.authorities.text = text_of(&room->authority.certificate);
    if (side->name != NULL) {
        assert_true(authority_issue(side->by != NULL ? side->by : &room->authority, &wish, &pair));
        settings.certificates.text = text_of(&pair.certificate);
        settings.key.text = text_of(&pair.key);
    }
    assert_int_equal(tls_create(room->world.env->disk, &settings, &tls, problem), STATUS_OK);
    authority_pair_deinit(&pair);
    return tls;
}

/* Connects, sends a word to the server and waits for it, or for the end of either. What became of it is in the logs. */
static void meet(struct room *room, const struct side *server, const struct side *client, char subject[64],
                 char server_log[LOG_MAX], char client_log[LOG_MAX])
{
    struct world *world = &room->world;
    struct tls *server_tls = side_create(room, server);
    struct tls *client_tls = side_create(room, client);
    struct listener *listener;
    struct end ends[2];

    end_init(&ends[0], world, 10);
    end_init(&ends[1], world, 10);
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, accept_end, &ends[0], &listener), STATUS_OK);
    listener_tune(listener, &(struct listener_options){10, -1, -1, server_tls});
    ends[1].stream = net_connect_secured(world->env->net, "127.0.0.1", listener_port(listener), client_tls,
                                         &end_handler, &ends[1]);
    end_send(&ends[1], "word", 4);
    ends[0].stop_at = 4;
    ends[0].stop_when_closed = true;
    world_run(world);
    subject[0] = '\0';
    if (ends[0].stream != NULL && stream_subject(ends[0].stream) != NULL) {
        strncat(subject, stream_subject(ends[0].stream), 63);
    }
    while (ends[0].stream == NULL && ends[1].stream != NULL) {
        world_run_for(world, NS_PER_MS);
    }
    memcpy(server_log, ends[0].log, LOG_MAX);
    memcpy(client_log, ends[1].log, LOG_MAX);
    runtime_loop_drain(world->loop);
    end_deinit(&ends[0]);
    end_deinit(&ends[1]);
    tls_destroy(server_tls);
    tls_destroy(client_tls);
}

static void assert_meets(struct room *room, struct side server, struct side client, const char *subject)
{
    char server_log[LOG_MAX];
    char client_log[LOG_MAX];
    char got[64];

    server.name = "server";
    meet(room, &server, &client, got, server_log, client_log);
    assert_string_equal(server_log, "");
    assert_string_equal(client_log, "opened() sent(ok) ");
    assert_string_equal(got, subject);
}

/* With TLS 1.3 a client takes itself for accepted before its certificate was looked at. */
static void assert_refused(struct room *room, struct side server, struct side client, const char *server_end,
                           const char *client_end)
{
    char server_log[LOG_MAX];
    char client_log[LOG_MAX];
    char subject[64];

    server.name = "server";
    meet(room, &server, &client, subject, server_log, client_log);
    assert_string_equal(server_log, server_end);
    if (strstr(client_log, client_end) == NULL) {
        fail_msg("\"%s\" does not end with \"%s\"", client_log, client_end);
    }
}

#define REFUSES "closed(the peer rejected the certificate or the TLS parameters) "

static void both_versions_are_spoken(void **state)
{
    struct room *room = *state;

    assert_meets(room, (struct side){0}, (struct side){0}, "");
    assert_meets(room, (struct side){.only_old = true}, (struct side){0}, "");
    assert_meets(room, (struct side){0}, (struct side){.only_new = true}, "");
    assert_refused(room, (struct side){.only_old = true}, (struct side){.only_new = true}, "closed(TLS failed) ",
                   REFUSES);
}

static void a_client_is_known_by_its_certificate(void **state)
{
    struct room *room = *state;
    const struct side required = {.client_auth = TLS_CLIENT_AUTH_REQUIRED};
    const struct side requested = {.client_auth = TLS_CLIENT_AUTH_REQUESTED};
    const struct side old = {.client_auth = TLS_CLIENT_AUTH_REQUIRED, .only_old = true};

    assert_meets(room, required, (struct side){.name = "alice"}, "CN=alice");
    assert_meets(room, old, (struct side){.name = "alice"}, "CN=alice");
    assert_meets(room, requested, (struct side){.name = "alice"}, "CN=alice");
    assert_meets(room, requested, (struct side){0}, "");
    assert_meets(room, (struct side){0}, (struct side){.name = "alice"}, "");
    assert_refused(room, required, (struct side){0}, "closed(TLS failed) ", REFUSES);
    assert_refused(room, old, (struct side){0}, "closed(TLS failed) ", REFUSES);
    assert_refused(room, required, (struct side){.name = "mallory", .by = &room->stranger},
                   "closed(the certificate is not signed by a trusted CA) ", REFUSES);
    assert_refused(room, required, (struct side){.name = "alice", .until_s = room->now_s - DAY_S},
                   "closed(the certificate has expired or is not yet valid) ", REFUSES);
}

static void a_client_trusts_no_certificate_that_is_not_right(void **state)
{
    struct room *room = *state;

    assert_refused(room, (struct side){.until_s = room->now_s - DAY_S}, (struct side){0}, REFUSES,
                   "closed(the certificate has expired or is not yet valid) ");
    assert_refused(room, (struct side){.host = "192.0.2.1"}, (struct side){0}, REFUSES,
                   "closed(the certificate does not match the host name) ");
    assert_refused(room, (struct side){.by = &room->stranger}, (struct side){0}, REFUSES,
                   "closed(the certificate is not signed by a trusted CA) ");
    assert_meets(room, (struct side){.host = "192.0.2.1"}, (struct side){.any_host = true}, "");
}

static void who_speaks_no_tls_is_closed_without_a_word(void **state)
{
    struct room *room = *state;
    struct world *world = &room->world;
    struct tls *tls = side_create(room, &(struct side){.name = "server"});
    struct listener *listener;
    struct end end;
    char byte;
    int raw;

    end_init(&end, world, 10);
    end.stop_when_closed = true;
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, accept_end, &end, &listener), STATUS_OK);
    listener_tune(listener, &(struct listener_options){10, -1, -1, tls});
    raw = raw_connect(listener_port(listener));
    assert_int_equal(write(raw, "\0\0\0\x10", 4), 4);
    world_run(world);
    assert_string_equal(end.log, "closed(the peer does not use TLS) ");
    /* A reset or an end, but no bytes that could be taken for an answer. */
    assert_true(read(raw, &byte, 1) <= 0);
    close(raw);
    end.log[0] = '\0';
    raw = raw_connect(listener_port(listener));
    assert_int_equal(write(raw, "\x16\x03\x01\0\x05hello", 10), 10);
    world_run(world);
    assert_string_equal(end.log, "closed(TLS failed) ");
    close(raw);
    runtime_loop_drain(world->loop);
    end_deinit(&end);
    tls_destroy(tls);
}

/* As Kafka's brokers do: our greeting is a frame that is too long. */
static void a_server_without_tls_is_told_as_such(void **state)
{
    struct room *room = *state;
    struct world *world = &room->world;
    struct tls *tls = side_create(room, &(struct side){0});
    struct listener *listener;
    struct end ends[2];

    end_init(&ends[0], world, 10);
    end_init(&ends[1], world, 10);
    ends[0].close_in_received = true;
    ends[1].stop_when_closed = true;
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, accept_end, &ends[0], &listener), STATUS_OK);
    ends[1].stream =
        net_connect_secured(world->env->net, "127.0.0.1", listener_port(listener), tls, &end_handler, &ends[1]);
    world_run(world);
    assert_string_equal(ends[1].log, "closed(the peer does not use TLS) ");
    runtime_loop_drain(world->loop);
    end_deinit(&ends[0]);
    end_deinit(&ends[1]);
    tls_destroy(tls);
}

/* At every moment of the handshake, also while a worker has the socket. */
static void a_handshake_can_be_left_at_any_time(void **state)
{
    struct room *room = *state;
    struct world *world = &room->world;
    struct tls *tls = side_create(room, &(struct side){.name = "server"});

    for (uint64_t us = 0; us < 3000; us += 50) {
        struct listener *listener;
        struct end ends[2];

        end_init(&ends[0], world, 10);
        end_init(&ends[1], world, 10);
        assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, accept_end, &ends[0], &listener), STATUS_OK);
        listener_tune(listener, &(struct listener_options){10, -1, -1, tls});
        ends[1].stream =
            net_connect_secured(world->env->net, "127.0.0.1", listener_port(listener), tls, &end_handler, &ends[1]);
        end_send(&ends[1], "lost", 4);
        world_run_for(world, us * 1000);
        if (ends[us / 50 % 2].stream != NULL) {
            stream_close(ends[us / 50 % 2].stream);
        }
        runtime_loop_drain(world->loop);
        assert_null(ends[0].stream);
        assert_null(ends[1].stream);
        end_deinit(&ends[0]);
        end_deinit(&ends[1]);
    }
    tls_destroy(tls);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, room_open, room_close)
    const struct CMUnitTest tests[] = {
        TEST(both_versions_are_spoken),
        TEST(a_client_is_known_by_its_certificate),
        TEST(a_client_trusts_no_certificate_that_is_not_right),
        TEST(who_speaks_no_tls_is_closed_without_a_word),
        TEST(a_server_without_tls_is_told_as_such),
        TEST(a_handshake_can_be_left_at_any_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

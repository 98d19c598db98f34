/* The client of a registry, against a thread that gives one scripted response on the loopback interface. */
#include "tests/unit/schema/schemas.h"

#include "common/runtime/schema/registry.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

static struct {
    char url[128];
    char request[2048];
    const char *body;
    int status;
    int listener;
    int port;
} server;
static struct schema_definition definition;
static struct schema_problem problem;
static struct arena arena;

static int set_up(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);

    (void)state;
    arena_init(&arena, SIZE_MAX);
    server.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(server.listener, (struct sockaddr *)&address, size) != 0 || listen(server.listener, 4) != 0 ||
        getsockname(server.listener, (struct sockaddr *)&address, &size) != 0) {
        return -1;
    }
    server.port = ntohs(address.sin_port);
    return setenv("no_proxy", "*", 1);
}

static int tear_down(void **state)
{
    (void)state;
    arena_deinit(&arena);
    return close(server.listener);
}

static void *respond(void *unused)
{
    const int peer = accept(server.listener, NULL, NULL);
    size_t size = 0;

    memset(server.request, 0, sizeof(server.request));
    for (ssize_t got = 1; got > 0 && strstr(server.request, "\r\n\r\n") == NULL; size += (size_t)got) {
        got = read(peer, server.request + size, sizeof(server.request) - 1 - size);
    }
    dprintf(peer, "HTTP/1.1 %d X\r\nConnection: close\r\nLocation: /elsewhere\r\nContent-Length: %zu\r\n\r\n%s",
            server.status, strlen(server.body), server.body);
    (void)close(peer);
    return unused;
}

static struct schema_source *open_registry(const char *user, struct registry_options options)
{
    struct schema_source *source = NULL;

    snprintf(server.url, sizeof(server.url), "http://%s127.0.0.1:%d/api/", user, server.port);
    options.url = server.url;
    options.timeout_ms = options.timeout_ms > 0 ? options.timeout_ms : 600000;
    assert_int_equal(registry_open(&options, &source, &problem), STATUS_OK);
    return source;
}

static enum status look_up(struct schema_source *source, struct schema_key key, int status, const char *body)
{
    pthread_t thread;

    server.status = status;
    server.body = body;
    assert_int_equal(pthread_create(&thread, NULL, respond, NULL), 0);
    const enum status found = source->find(source, &key, &arena, &definition, &problem);

    assert_int_equal(pthread_join(thread, NULL), 0);
    return found;
}

static void schemas_are_found_by_id_guid_and_subject(void **state)
{
    struct schema_source *source = open_registry("me:secret@", (struct registry_options){0});
    const char *plain = "{\"id\":3,\"schema\":\"\\\"int\\\"\"}";

    (void)state;
    assert_int_equal(look_up(source, (struct schema_key){.id = 7}, 200,
                             "{\"schemaType\":\"PROTOBUF\",\"schema\":\"x\","
                             "\"references\":[{\"name\":\"n\",\"subject\":\"s\",\"version\":2}]}"),
                     STATUS_OK);
    assert_mentions(server.request, "GET /api/schemas/ids/7 ");
    assert_mentions(server.request, "Authorization: Basic bWU6c2VjcmV0\r\n");
    assert_true(definition.id == 7 && definition.type == SCHEMA_PROTOBUF && definition.references[0].version == 2);
    assert_int_equal(look_up(source, (struct schema_key){.guid = {{0xab}}}, 200, plain), STATUS_OK);
    assert_mentions(server.request, "GET /api/schemas/guids/ab000000-0000-0000-0000-000000000000 ");
    assert_text(definition.text, "\"int\"");
    assert_int_equal(look_up(source, (struct schema_key){.id = 7, .versions = true}, 200,
                             "[{\"subject\":\"a-key\",\"version\":2}]"),
                     STATUS_OK);
    assert_mentions(server.request, "GET /api/schemas/ids/7/versions?deleted=true ");
    assert_text(definition.references[0].subject, "a-key");
    registry_close(source);

    source = open_registry("", (struct registry_options){.token = "abc"});
    assert_int_equal(look_up(source, (struct schema_key){.subject = STRING("../a b?"), .version = 2}, 200, plain),
                     STATUS_OK);
    assert_mentions(server.request, "GET /api/subjects/..%2Fa%20b%3F/versions/2?deleted=true ");
    assert_mentions(server.request, "Authorization: Bearer abc\r\n");
    assert_true(definition.id == 3 && definition.type == SCHEMA_AVRO);
    look_up(source, (struct schema_key){.subject = STRING("a"), .version = SCHEMA_VERSION_LATEST}, 200, plain);
    assert_mentions(server.request, "GET /api/subjects/a/versions/latest ");
    assert_int_equal(source->find(source, &(struct schema_key){.subject = STRING("..")}, &arena, &definition, &problem),
                     STATUS_NOT_FOUND);
    registry_close(source);
}

static void failures_are_told_apart_without_secrets(void **state)
{
    static const struct {
        const char *body;
        int http_status;
        enum status status;
    } cases[] = {
        {"{\"error_code\":40403,\"message\":\"secret\"}", 404, STATUS_NOT_FOUND},
        {"<html>secret</html>", 404, STATUS_INVALID},
        {"secret", 401, STATUS_DENIED},
        {"", 302, STATUS_INVALID},
        {"[\"secret\"]", 200, STATUS_INVALID},
        {"secret", 503, STATUS_UNREACHABLE},
    };
    struct schema_source *source = open_registry("", (struct registry_options){.user_info = "me:secret"});
    const struct schema_key key = {.id = 7};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(look_up(source, key, cases[i].http_status, cases[i].body), cases[i].status);
        assert_mentions(server.request, "Authorization: Basic bWU6c2VjcmV0\r\n");
        assert_null(strstr(problem.text, "secret"));
    }
    registry_close(source);

    /* Nobody accepts this connection. */
    source = open_registry("me:secret@", (struct registry_options){.timeout_ms = 20});
    assert_int_equal(source->find(source, &key, &arena, &definition, &problem), STATUS_UNREACHABLE);
    assert_null(strstr(problem.text, "secret"));
    registry_close(source);
}

static void malformed_urls_are_refused(void **state)
{
    const char *urls[] = {"", "registry:8081", "file:///x", "http://", "http://me:se/cret@registry", "http://r/?a"};
    struct schema_source *source = NULL;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(urls); i++) {
        assert_int_equal(registry_open(&(struct registry_options){.url = urls[i]}, &source, &problem), STATUS_INVALID);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(schemas_are_found_by_id_guid_and_subject),
        TEST(failures_are_told_apart_without_secrets),
        TEST(malformed_urls_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

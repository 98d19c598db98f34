/* Link files: how they are read and read again, and what their errors must not show. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "storage-node/mirror/source/source.h"
#include "tests/support/memory_disk.h"
#include "tests/unit/rpc/world.h"

#define FILE_PATH "/links/old.properties"
#define SASL "bootstrap.servers=one\nsecurity.protocol=SASL_PLAINTEXT\nsasl.username=u\n"

struct fixture {
    struct world world;
    struct memory_disk disk;
    struct mirror_sources set;
    struct mirror_source *source;
};

static int setup(void **state)
{
    static const uint8_t SECRET[SASL_SECRET_SIZE] = {1};
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    world_init(&fixture->world);
    memory_disk_init(&fixture->disk, 1);
    world_set_disk(&fixture->world, &fixture->disk.disk);
    assert_int_equal(disk_make_directory(&fixture->disk.disk, "/links"), STATUS_OK);
    const struct mirror_sources_options options = {
        .env = world_env(&fixture->world, 0), .directory = "/links", .secret = SECRET};

    mirror_sources_init(&fixture->set, &options);
    fixture->source = mirror_source_acquire(&fixture->set, STRING("old"));
    world_run(&fixture->world);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    mirror_sources_stop(&fixture->set);
    world_run(&fixture->world);
    assert_true(mirror_sources_idle(&fixture->set));
    mirror_sources_deinit(&fixture->set);
    world_deinit(&fixture->world);
    memory_disk_deinit(&fixture->disk);
    memory_free(fixture);
    return 0;
}

static void save(struct fixture *fixture, const char *path, const char *text)
{
    assert_int_equal(disk_replace_file(&fixture->disk.disk, path, bytes_of(text, strlen(text))), STATUS_OK);
    world_sleep(&fixture->world, 4 * NS_PER_SECOND);
}

static bool has_password(const struct fixture *fixture, const char *password)
{
    return fixture->source->ready &&
           string_is(fixture->source->client.options.connection.identity->password, password);
}

static void a_file_is_read_again_and_an_invalid_one_changes_nothing(void **state)
{
    struct fixture *fixture = *state;
    const struct mirror_source *source = fixture->source;

    assert_true(source->read && !source->ready);
    assert_non_null(strstr(source->problem.text, FILE_PATH ": not found"));
    save(fixture, FILE_PATH, SASL "sasl.password=first\n");
    assert_true(has_password(fixture, "first"));
    assert_string_equal(source->problem.text, "");
    const uint32_t generation = source->generation;

    save(fixture, FILE_PATH, SASL "sasl.password=first\n");
    save(fixture, FILE_PATH, SASL);
    assert_true(has_password(fixture, "first"));
    assert_non_null(strstr(source->problem.text, "sasl.password is not set"));
    assert_int_equal(source->generation, generation);
    save(fixture, FILE_PATH, SASL "sasl.password=second\n");
    assert_true(has_password(fixture, "second") && source->generation > generation);
    assert_int_equal(disk_remove(&fixture->disk.disk, FILE_PATH), STATUS_OK);
    world_sleep(&fixture->world, 4 * NS_PER_SECOND);
    assert_false(source->ready);
}

static void a_password_follows_the_file_that_its_placeholder_names(void **state)
{
    struct fixture *fixture = *state;

    save(fixture, FILE_PATH, SASL "sasl.password=${directory:/links:password}\n");
    assert_false(fixture->source->ready);
    assert_non_null(strstr(fixture->source->problem.text, "line 4: sasl.password: cannot fill in"));
    save(fixture, "/links/password", "first\n");
    assert_true(has_password(fixture, "first"));
    save(fixture, "/links/password", "second\n");
    assert_true(has_password(fixture, "second"));
}

static void new_credentials_do_not_go_to_the_brokers_of_the_old_file(void **state)
{
    struct fixture *fixture = *state;

    save(fixture, FILE_PATH, "bootstrap.servers=before:9092\n");
    struct kafka_server *learned = kafka_server_learn(&fixture->source->client, 1, false, STRING("broker"), 9092);

    save(fixture, FILE_PATH, SASL "sasl.password=secret\n");
    assert_null(kafka_server_of(&fixture->source->client, 1, false));
    assert_int_equal(kafka_server_connect(learned), STATUS_UNREACHABLE);
    assert_null(fixture->world.connected);
}

static void a_name_stays_in_the_directory(void **state)
{
    static const char *const names[] = {"../outside", "/outside", "..", "", "old/../../outside"};
    struct fixture *fixture = *state;

    save(fixture, "/outside.properties", "bootstrap.servers=one\n");
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        struct mirror_source *source = mirror_source_acquire(&fixture->set, string_of(names[i]));

        world_run(&fixture->world);
        assert_false(source->ready);
        assert_non_null(strstr(source->problem.text, "a link's name"));
        mirror_source_release(source);
    }
}

static void errors_show_no_secret_and_no_address(void **state)
{
    static const char *const texts[] = {
        "bootstrap.servers=hidden:port\n",
        "bootstrap.servers=one\\\nsasl.password=hidden\n",
        "bootstrap.servers=one\nsecurity.protocol=SSL\\\nsasl.password=hidden\n",
        "bootstrap.servers=one\nsecurity.protocl=SASL_SSL\nsasl.password=hidden\n",
        SASL "sasl.mechanism=GSSAPI\nsasl.password=hidden\n",
        SASL "sasl.jaas.config=PlainLoginModule required password=\"hidden\n",
        SASL "sasl.password=\nhidden\nhidden\n",
        SASL "sasl.password=a${hidden}\n",
        "bootstrap.servers=one\nsecurity.protocol=SSL\nssl.certificate.pem=hidden\nssl.key.pem=hidden\n"};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        save(fixture, FILE_PATH, texts[i]);
        assert_false(fixture->source->ready);
        assert_true(string_starts_with(string_of(fixture->source->problem.text), STRING(FILE_PATH ": ")));
        assert_null(strstr(fixture->source->problem.text, "hidden"));
    }
}

static void a_source_without_users_has_no_timer(void **state)
{
    struct fixture *fixture = *state;

    save(fixture, FILE_PATH, "bootstrap.servers=one\n");
    mirror_source_release(fixture->source);
    assert_int_equal(env_next_deadline(world_env(&fixture->world, 0)), UINT64_MAX);
    fixture->source = mirror_source_acquire(&fixture->set, STRING("old"));
    world_run(&fixture->world);
    assert_true(fixture->source->ready);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_file_is_read_again_and_an_invalid_one_changes_nothing),
        TEST(a_password_follows_the_file_that_its_placeholder_names),
        TEST(new_credentials_do_not_go_to_the_brokers_of_the_old_file),
        TEST(a_name_stays_in_the_directory),
        TEST(errors_show_no_secret_and_no_address),
        TEST(a_source_without_users_has_no_timer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Client properties from the command line and from files as people save them. */
#include "cli/client/cli.h"
#include "cli/client/properties.h"
#include "cli/commands.h"
#include "common/client/security.h"
#include "common/runtime/runtime.h"
#include "tests/unit/cli/tests.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct fixture {
    char path[64]; /* "@" and the file */
    struct arguments arguments;
    struct property_options given;
};

/* Reads -X linger.ms=1 -X @FILE with `text` in the file. */
static bool read_text(struct fixture *fixture, struct string text)
{
    static char words[][16] = {"millrace", "produce", "t", "-X", "linger.ms=1", "-X"};
    char *argv[] = {words[0], words[1], words[2], words[3], words[4], words[5], fixture->path};
    struct buffer error;

    snprintf(fixture->path, sizeof(fixture->path), "@/tmp/millrace-test-XXXXXX");
    const int file = mkstemp(fixture->path + 1);

    assert_int_equal(write(file, text.data, text.size), text.size);
    assert_int_equal(close(file), 0);
    buffer_init(&error);
    assert_int_equal(arguments_parse(command_table, 7, argv, &fixture->arguments, &error), STATUS_OK);
    const bool ok = property_options_read(&fixture->arguments, &fixture->given);

    assert_int_equal(unlink(fixture->path + 1), 0);
    buffer_deinit(&error);
    return ok;
}

static void end(struct fixture *fixture)
{
    property_options_deinit(&fixture->given);
    arguments_deinit(&fixture->arguments);
}

static void a_file_is_read_as_people_save_it(void **state)
{
    const struct string texts[] = {
        STRING("# mine\nlinger.ms=50\nacks=all\n"),
        STRING("\xef\xbb\xbflinger.ms = 50\r\n\r\nacks: all\r\n"),
    };
    struct fixture fixture;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_true(read_text(&fixture, texts[i]));
        assert_int_equal(fixture.given.count, 3);
        assert_string_equal(property_options_get(&fixture.given, "linger.ms"), "50");
        assert_string_equal(property_options_get(&fixture.given, "acks"), "all");
        assert_null(property_options_get(&fixture.given, "linger"));
        end(&fixture);
    }
    assert_false(read_text(&fixture, STRING("\xff\xfex\0=\0y\0")));
    end(&fixture);
}

static void a_file_may_have_an_applications_own_properties(void **state)
{
    static const char *const texts[] = {"schema.registry.url=x\nmax.in.flight=1000000\ncompression.level=-1\n",
                                        "isolation.levl=x\n", "transactional.id=x\n", "acks=2\n"};
    struct client_properties properties;
    struct fixture fixture;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_true(read_text(&fixture, string_of(texts[i])));
        assert_int_equal(client_properties_read(&(struct cli){.given = fixture.given}, &properties), i == 0);
        end(&fixture);
    }
}

static void a_token_file_may_have_a_mark_but_not_be_utf16(void **state)
{
    const struct string texts[] = {STRING("\xef\xbb\xbfx.y \r\n"), STRING("\xff\xfe \0x\0.\0y\0\r\0\n\0")};
    struct runtime_workers *workers = runtime_workers_create(NULL);
    struct runtime_loop *loop = runtime_loop_create(&(struct runtime_options){.workers = workers});
    const uint8_t secret[SASL_SECRET_SIZE] = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        char url[] = "file:/tmp/millrace-test-XXXXXX";
        char *path = url + strlen("file:");
        const int file = mkstemp(path);
        struct client_security security;
        struct config_problem problem;
        struct property_options given;

        assert_int_equal(write(file, texts[i].data, texts[i].size), texts[i].size);
        assert_int_equal(close(file), 0);
        property_options_init(&given);
        property_options_add_weak(&given, STRING("sasl.oauthbearer.token.endpoint.url"), string_of(url), "-X");
        property_options_add(&given, STRING("security.protocol"), STRING("SASL_PLAINTEXT"), "-X");
        property_options_add(&given, STRING("sasl.mechanism"), STRING("OAUTHBEARER"), "-X");
        if (client_security_init(&security, &given, runtime_loop_env(loop)->disk, secret, &problem) == STATUS_OK) {
            assert_int_equal(i, 0);
            assert_string(security.sasl.bearer_token(security.identity, &given.arena), "x.y");
        } else {
            assert_int_equal(i, 1);
            assert_non_null(strstr(problem.text, "UTF-16; save it as UTF-8"));
        }
        assert_int_equal(unlink(path), 0);
        client_security_deinit(&security);
        property_options_deinit(&given);
    }
    runtime_loop_destroy(loop);
    runtime_workers_destroy(workers);
}

static void a_file_that_is_none_is_refused(void **state)
{
    struct fixture fixture;

    (void)state;
    assert_false(read_text(&fixture, STRING("linger.ms=50\n=60\n")));
    end(&fixture);
    assert_false(read_text(&fixture, STRING("sasl.password=${shop.password}\n")));
    end(&fixture);
}

int test_given(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_is_read_as_people_save_it),
        cmocka_unit_test(a_file_may_have_an_applications_own_properties),
        cmocka_unit_test(a_token_file_may_have_a_mark_but_not_be_utf16),
        cmocka_unit_test(a_file_that_is_none_is_refused),
    };

    return cmocka_run_group_tests_name("given", tests, NULL, NULL);
}

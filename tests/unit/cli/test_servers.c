/* Where commands find their servers. Each test has a directory of its own, where a profile is written as people save
 * it. */
#include "cli/client/cli.h"
#include "tests/unit/cli/tests.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct fixture {
    char directory[64];
    int before; /* the directory that the tests run in */
    struct cli cli;
};

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){.directory = "/tmp/millrace-test-XXXXXX", .before = open(".", O_RDONLY | O_DIRECTORY)};
    assert_non_null(mkdtemp(fixture.directory));
    assert_int_equal(chdir(fixture.directory), 0);
    assert_int_equal(mkdir(".local", 0755), 0);
    setenv("HOME", fixture.directory, 1);
    setenv("TEST_HOST", "b", 1);
    unsetenv("MILLRACE_BOOTSTRAP");
    unsetenv("MILLRACE_CONTROLLERS");
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    property_options_deinit(&fixture->cli.given);
    (void)unlink(".local/profile");
    (void)rmdir(".local/profile");
    (void)rmdir(".local");
    assert_int_equal(fchdir(fixture->before), 0);
    close(fixture->before);
    return rmdir(fixture->directory);
}

static bool find_again(struct fixture *fixture)
{
    property_options_deinit(&fixture->cli.given);
    fixture->cli = (struct cli){0};
    property_options_init(&fixture->cli.given);
    return cli_find_servers(&fixture->cli);
}

static bool find(struct fixture *fixture, struct string profile)
{
    FILE *file = fopen(".local/profile", "w");

    assert_non_null(file);
    assert_int_equal(fwrite(profile.data, 1, profile.size, file), profile.size);
    assert_int_equal(fclose(file), 0);
    return find_again(fixture);
}

static void a_profile_is_read_as_people_save_it(void **state)
{
    const struct string profiles[] = {
        STRING("bootstrap=a:1\ncontrollers=b:2\n"),
        STRING("\xef\xbb\xbf" "bootstrap=a:1\r\ncontrollers=b:2\r\n"),
        STRING("bootstrap=a:1\rcontrollers=b:2"),
        STRING("bootstrap=\"a:1\"\ncontrollers = \"b:2\"\n"),
        STRING("bootstrap='a:1'\ncontrollers = 'b:2'\n"),
        STRING("bootstrap=c:3\nbootstrap : a\\:1\ncontrollers ${env:TEST_HOST}:\\\n    2\n"),
        STRING("\n\n Bootstrap = a:1 \n\t\nCONTROLLERS=\tb:2\n\n"),
    };
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(profiles); i++) {
        assert_true(find(fixture, profiles[i]));
        assert_int_equal(fixture->cli.nodes.count, 1);
        assert_string_equal(fixture->cli.nodes.items[0].host, "a");
        assert_int_equal(fixture->cli.nodes.items[0].port, 1);
        assert_int_equal(fixture->cli.controllers.count, 1);
        assert_string_equal(fixture->cli.controllers.items[0].host, "b");
        assert_int_equal(fixture->cli.controllers.items[0].port, 2);
    }
    assert_false(find(fixture, STRING("\xff\xfe\nbootstrap=a:1\n")));
}

static void one_kind_of_server_is_enough(void **state)
{
    struct fixture *fixture = *state;

    assert_true(find(fixture, STRING("bootstrap=\ncontrollers=b:2\ncluster.id=c\n")));
    assert_int_equal(fixture->cli.nodes.count, 0);
    assert_int_equal(fixture->cli.controllers.count, 1);
    assert_string_equal(fixture->cli.cluster_id, "c");
}

/* localhost may be somebody's real cluster. */
static void a_profile_without_servers_is_no_reason_to_ask_others(void **state)
{
    const struct string profiles[] = {STRING(""), STRING("bootstrp=a:1\n"), STRING("# bootstrap=a:1\n"),
                                             STRING("bootstrap=a:x\n")};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(profiles); i++) {
        assert_false(find(fixture, profiles[i]));
    }
    assert_int_equal(unlink(".local/profile"), 0);
    assert_int_equal(mkdir(".local/profile", 0755), 0);
    assert_false(find_again(fixture));
    assert_int_equal(rmdir(".local/profile"), 0);
    assert_int_equal(symlink("nowhere", ".local/profile"), 0);
    assert_false(find_again(fixture));
}

static void without_a_profile_it_is_localhost(void **state)
{
    struct fixture *fixture = *state;

    assert_true(find_again(fixture));
    assert_string_equal(fixture->cli.nodes.items[0].host, "localhost");
    assert_int_equal(fixture->cli.nodes.items[0].port, 9092);
    assert_int_equal(fixture->cli.controllers.items[0].port, 9093);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int test_servers(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_profile_is_read_as_people_save_it),
        TEST(one_kind_of_server_is_enough),
        TEST(a_profile_without_servers_is_no_reason_to_ask_others),
        TEST(without_a_profile_it_is_localhost),
    };

    return cmocka_run_group_tests_name("servers", tests, NULL, NULL);
}

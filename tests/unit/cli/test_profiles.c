/* Named profiles: what is saved, and which source of servers wins. Each test has a home directory of its own. No server
 * is asked. */
#include "cli/client/cli.h"
#include "cli/client/profiles.h"
#include "cli/commands.h"
#include "tests/unit/cli/tests.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define WORDS_MAX 32

static int setup(void **state)
{
    static char home[64];

    snprintf(home, sizeof(home), "/tmp/millrace-test-XXXXXX");
    assert_non_null(mkdtemp(home));
    assert_int_equal(chdir(home), 0);
    setenv("HOME", home, 1);
    unsetenv("MILLRACE_BOOTSTRAP");
    unsetenv("MILLRACE_CONTROLLERS");
    unsetenv("MILLRACE_PROFILE");
    *state = home;
    return 0;
}

static int remove_entry(const char *path, const struct stat *info UNUSED, int kind UNUSED, struct FTW *place UNUSED)
{
    return remove(path);
}

static int teardown(void **state)
{
    return nftw(*state, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* Splits "millrace LINE" at blanks. The words last until the next call. */
static int split(const char *line, char *words[WORDS_MAX])
{
    static char text[256];
    char *rest = text;
    int count = 0;

    snprintf(text, sizeof(text), "millrace %s", line);
    for (char *word; (word = strsep(&rest, " ")) != NULL;) {
        words[count++] = word;
    }
    return count;
}

static int run(const char *line)
{
    char *words[WORDS_MAX];
    const int count = split(line, words);

    return cli_main(command_table, count, words);
}

/* A command line would use this first node and this SASL user (NULL: none). `host` NULL: it is refused. */
static void expect_source(const char *line, const char *host, const char *user)
{
    char *words[WORDS_MAX];
    const int count = split(line, words);
    struct cli cli = {0};

    assert_int_equal(arguments_parse(command_table, count, words, &cli.arguments, &cli.text), STATUS_OK);
    assert_true(property_options_read(&cli.arguments, &cli.given));
    assert_int_equal(cli_find_servers(&cli), host != NULL);
    const char *name = property_options_get(&cli.given, "sasl.username");

    assert_string_equal(cli.nodes.items[0].host, host != NULL ? host : "");
    assert_string_equal(name != NULL ? name : "", user != NULL ? user : "");
    property_options_deinit(&cli.given);
    arguments_deinit(&cli.arguments);
}

static void sources_have_an_order(void **state UNUSED)
{
    assert_int_equal(run("profile add one -b one.invalid -X sasl.username=a"), 0);
    assert_int_equal(run("profile add two -X bootstrap.servers=two.invalid -X sasl.username=b"), 0);
    write_file(".config/millrace/profile", "bootstrap=unnamed.invalid\n");
    expect_source("status", "unnamed.invalid", NULL);
    assert_int_equal(run("profile use one"), 0);
    expect_source("status", "one.invalid", "a");
    expect_source("status -b option.invalid", "option.invalid", NULL);
    assert_int_equal(mkdir(".local", 0700), 0);
    write_file(".local/profile", "bootstrap=local.invalid\n");
    expect_source("status", "local.invalid", NULL);
    setenv("MILLRACE_PROFILE", "two", 1);
    expect_source("status", "two.invalid", "b");
    setenv("MILLRACE_BOOTSTRAP", "variable.invalid", 1);
    expect_source("status", "variable.invalid", NULL);
    expect_source("status --profile one", "one.invalid", "a");
    expect_source("status --profile one -b option.invalid -X sasl.username=c", "option.invalid", "c");
    expect_source("status --profile one -X sasl.jaas.config=other", "one.invalid", NULL);
}

static void the_default_profile_applies_to_the_servers_that_it_lists(void **state UNUSED)
{
    write_file("password", "secret\n");
    assert_int_equal(run("profile add one -b a.invalid,b.invalid,localhost --controllers c.invalid --user a "
                         "--password-file password"),
                     0);
    assert_int_equal(run("profile use one"), 0);
    expect_source("status -b B.invalid:9092", "B.invalid", "a");
    expect_source("status --controllers c.invalid:9093", "", "a");
    expect_source("status -b b.invalid:9094", "b.invalid", NULL);
    expect_source("status -b b.invalid,other.invalid", "b.invalid", NULL);
    expect_source("status -b b.invalid --controllers other.invalid", "b.invalid", NULL);
    expect_source("status -b localhost", "localhost", NULL);
    expect_source("status -b b.invalid -X security.protocol=SSL", "b.invalid", NULL);
    expect_source("doctor -X bootstrap.servers=b.invalid", "b.invalid", NULL);
    assert_int_equal(run("profile add two -b b.invalid"), 0);
    expect_source("status --profile two", "b.invalid", NULL);
    write_file(".config/millrace/current-profile", "../profile\n");
    expect_source("status -b b.invalid", "b.invalid", NULL);
    setenv("MILLRACE_PROFILE", "one", 1);
    expect_source("status -b b.invalid", "b.invalid", "a");
    setenv("MILLRACE_PROFILE", "missing", 1);
    expect_source("status -b b.invalid", "b.invalid", NULL);
}

static void a_broken_selection_does_not_lead_to_another_cluster(void **state UNUSED)
{
    assert_int_equal(run("profile add one -b one.invalid"), 0);
    assert_int_equal(run("profile use one"), 0);
    assert_int_equal(run("profile use missing"), 1);
    expect_source("status --profile missing", NULL, NULL);
    write_file(".config/millrace/profiles/one", "client.id=a\n");
    expect_source("status", NULL, NULL);
    assert_int_equal(run("profile rm one --yes"), 0);
    expect_source("status", "localhost", NULL);
    write_file(".config/millrace/current-profile", "../profile\n");
    expect_source("status", NULL, NULL);
    assert_int_equal(run("profile use --none"), 0);
    expect_source("status", "localhost", NULL);
}

static void a_profile_is_private_and_exact(void **state)
{
    struct property_options saved;
    char path[PROFILE_PATH_MAX];
    struct stat info;

    write_file("ca.pem", "");
    write_file("password", " a\\b #= \n");
    assert_int_equal(run("profile add one -b one.invalid --user a --password-file password -X ssl.ca.location=ca.pem "
                         "-X ssl.ca.pem=x\ny -X client.id=old -X client.id=new"),
                     0);
    assert_int_equal(stat(".config/millrace/profiles/one", &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);
    assert_true(profile_read("one", &saved));
    snprintf(path, sizeof(path), "%s/ca.pem", (const char *)*state);
    assert_string_equal(property_options_get(&saved, "ssl.ca.location"), path);
    assert_string_equal(property_options_get(&saved, "sasl.password"), " a\\b #= ");
    assert_string_equal(property_options_get(&saved, "ssl.ca.pem"), "x\ny");
    assert_string_equal(property_options_get(&saved, "client.id"), "new");
    assert_string_equal(property_options_get(&saved, "security.protocol"), "SASL_SSL");
    property_options_deinit(&saved);
    assert_int_equal(run("profile add one -b two.invalid"), 1);
    assert_int_equal(run("profile add one -b two.invalid --force"), 0);
    expect_source("status --profile one", "two.invalid", NULL);
}

static void mistakes_save_nothing(void **state UNUSED)
{
    assert_int_equal(run("profile add one"), 2);
    assert_int_equal(run("profile add ../one -b one.invalid"), 2);
    assert_int_equal(run("profile add one -b one.invalid -X lnger.ms=1"), 2);
    assert_int_equal(run("profile add one -b one.invalid -X ssl.ca.location=missing"), 1);
    assert_int_equal(run("profile add one -b one.invalid -X security.protocol=SSL --user a"), 1);
    assert_int_equal(access(".config", F_OK), -1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(sources_have_an_order),
        TEST(the_default_profile_applies_to_the_servers_that_it_lists),
        TEST(a_broken_selection_does_not_lead_to_another_cluster),
        TEST(a_profile_is_private_and_exact),
        TEST(mistakes_save_nothing),
    };

    return cmocka_run_group_tests_name("profiles", tests, NULL, NULL);
}

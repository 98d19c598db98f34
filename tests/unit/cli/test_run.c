/* Whole command lines, from the words to what is printed, in a directory with the files of a local cluster whose
 * members have stopped. No server is asked. */
#include "cli/client/password.h"
#include "cli/commands.h"
#include "tests/unit/cli/tests.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define OUTPUT_MAX 65536

struct fixture {
    char directory[64];
    int before; /* the directory that the tests run in */
    char out[OUTPUT_MAX];
    char errors[OUTPUT_MAX];
};

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));

    assert_non_null(fixture);
    snprintf(fixture->directory, sizeof(fixture->directory), "/tmp/millrace-test-XXXXXX");
    fixture->before = open(".", O_RDONLY | O_DIRECTORY);
    assert_non_null(mkdtemp(fixture->directory));
    assert_int_equal(chdir(fixture->directory), 0);
    assert_int_equal(mkdir("c", 0755), 0);
    write_file("c/cluster", "cluster.id=AAAAAAAAAAAAAAAAAAAAAQ\ncontroller.101=1\nnode.1=2\n");
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    (void)unlink("c/cluster");
    (void)unlink("c/lock");
    (void)rmdir("c");
    (void)unlink("out");
    (void)unlink("errors");
    assert_int_equal(fchdir(fixture->before), 0);
    close(fixture->before);
    assert_int_equal(rmdir(fixture->directory), 0);
    free(fixture);
    return 0;
}

static void read_file(const char *path, char text[OUTPUT_MAX])
{
    FILE *file = fopen(path, "r");

    assert_non_null(file);
    text[fread(text, 1, OUTPUT_MAX - 1, file)] = '\0';
    assert_int_equal(fclose(file), 0);
}

/* Points `descriptor` to the file; returns what it was. */
static int redirect(int descriptor, const char *path, int flags)
{
    const int saved = dup(descriptor);
    const int file = open(path, flags, 0644);

    assert_true(saved >= 0 && file >= 0);
    assert_int_equal(dup2(file, descriptor), descriptor);
    close(file);
    return saved;
}

static void restore(int descriptor, int saved)
{
    assert_int_equal(dup2(saved, descriptor), descriptor);
    close(saved);
}

/* Runs "millrace LINE" with its standard output in the file `out`; the exit code. */
static int run_into(struct fixture *fixture, const char *out, const char *line)
{
    char words[256];
    char *argv[32] = {(char[]){"millrace"}};
    int argc = 1;
    char *rest = words;

    snprintf(words, sizeof(words), "%s", line);
    for (char *word; (word = strsep(&rest, " ")) != NULL;) {
        argv[argc++] = word;
    }
    fflush(stdout);
    const int saved[3] = {redirect(STDIN_FILENO, "/dev/null", O_RDONLY),
                          redirect(STDOUT_FILENO, out, O_WRONLY | O_CREAT | O_TRUNC),
                          redirect(STDERR_FILENO, "errors", O_WRONLY | O_CREAT | O_TRUNC)};
    const int code = cli_main(command_table, argc, argv);

    clearerr(stdout);
    fflush(stdout);
    for (int i = 0; i < 3; i++) {
        restore(i, saved[i]);
    }
    read_file("errors", fixture->errors);
    return code;
}

static int run(struct fixture *fixture, const char *line)
{
    const int code = run_into(fixture, "out", line);

    read_file("out", fixture->out);
    return code;
}

static void a_stopped_member_has_no_pid(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(run(fixture, "dev status --dir c -o json"), 1);
    assert_non_null(strstr(fixture->out, "\"running\":false,\"pid\":null,"));
}

/* "millrace dev down --purge" as it stood there removes another cluster: that of .local. */
static void commands_that_are_advised_name_the_cluster(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(run(fixture, "dev down --dir c"), 0);
    assert_non_null(strstr(fixture->errors, ": millrace dev down --purge --dir c\n"));
    assert_int_equal(run(fixture, "dev kill node 1 --dir c"), 1);
    assert_non_null(strstr(fixture->errors, ": millrace dev restart node 1 --dir c\n"));
    assert_int_equal(run(fixture, "dev kill node 7 --dir c"), 2);
    assert_non_null(strstr(fixture->errors, ": millrace dev status --dir c\n"));
    assert_int_equal(run(fixture, "dev status --dir d"), 1);
    assert_non_null(strstr(fixture->errors, ": millrace dev up --dir d;"));
    assert_int_equal(run(fixture, "dev status --dir it's"), 1);
    assert_non_null(strstr(fixture->errors, ": millrace dev up --dir 'it'\\''s';"));
}

static void scripts_purge_without_being_asked(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(run(fixture, "dev down --purge --dir c"), 0);
    assert_non_null(strstr(fixture->errors, "removed the data in /"));
    assert_int_equal(access("c", F_OK), -1);
}

/* What is wrong with a login is told before any server is asked. */
static void passwords_come_from_files(void **state)
{
    static const struct {
        const char *line;
        int code;
        const char *told;
    } cases[] = {
        {"user create al -b h:1", 1, "the password for al is empty"},
        {"user create al -b h:1 --password-file none", 1, "cannot read none: No such file"},
        {"user create al -b h:1 --mechanism PLAIN", 2, "\"PLAIN\" is not SCRAM-SHA-256 or SCRAM-SHA-512"},
        {"user ls -b h:1 -X security.protocol=sasl_ssl", 1, "sasl.username is not set"},
        {"user ls -b h:1 -X security.protocol=sasl_ssl -X sasl.username=al", 1, "sasl.password is not set"},
        {"user ls -b h:1 -X security.protocol=sasl_ssl -X sasl.mechanism=GSSAPI", 1, "\"GSSAPI\" is not PLAIN, SCRAM"},
        {"user ls -b h:1 -X security.protocol=sasl_ssl -X sasl.jaas.config=x", 1, "sasl.jaas.config: the text must"},
        {"user ls -b h:1 -X security.protocol=${$}a", 1, "\"${$}a\" is not PLAINTEXT"},
        {"user ls -b h:1 -X security.protocol=sasl", 1, "is not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"},
        {"version -X @login", 0, "login contains a password and is accessible to other users: chmod 600 login"},
    };
    struct fixture *fixture = *state;

    write_file("login", "sasl.password=secret\n");
    assert_int_equal(chmod("login", 0644), 0);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(run(fixture, cases[i].line), cases[i].code);
        assert_non_null(strstr(fixture->errors, cases[i].told));
        assert_null(strstr(fixture->errors, "secret"));
    }
    assert_int_equal(unlink("login"), 0);
}

static void assert_password(struct string contents, const char *expected)
{
    char password[PASSWORD_MAX];
    FILE *file = tmpfile();

    assert_non_null(file);
    assert_int_equal(fwrite(contents.data, 1, contents.size, file), contents.size);
    assert_int_equal(fseek(file, 0, SEEK_SET), 0);
    assert_int_equal(password_from_file(file, password) == 0, expected != NULL);
    assert_string_equal(password, expected != NULL ? expected : "");
    assert_int_equal(fclose(file), 0);
}

static void a_password_is_the_first_line_of_a_utf8_file(void **state)
{
    char longest[PASSWORD_MAX] = {0};

    (void)state;
    assert_password(STRING(""), "");
    assert_password(STRING("x\ny\n"), "x");
    assert_password(STRING(" two words "), " two words ");
    assert_password(STRING("\xef\xbb\xbfpw\r\nrest"), "pw");
    assert_password(STRING("\xff\xfep\0\xe9\0\r\0\n\0"), NULL);
    assert_password(STRING("\xfe\xff\0p\x01\n\0\n"), NULL);
    assert_password(STRING("S\0e\0c\0\n\0"), NULL);
    assert_password(STRING("caf\xe9\n"), NULL);
    memset(longest, 'x', PASSWORD_MAX - 2);
    assert_password(string_of(longest), longest);
    longest[PASSWORD_MAX - 2] = 'x';
    assert_password(string_of(longest), NULL);
}

/* The plan lacks a topic, which is reported only after the JSON has been parsed. */
static void plans_may_have_a_mark_but_not_be_utf16(void **state)
{
    static const char plan[] = "{\"partitions\":[{}]}\r\n";
    struct fixture *fixture = *state;

    for (int wide = 0; wide < 2; wide++) {
        FILE *file = fopen("plan", "w");

        assert_non_null(file);
        assert_true(fputs(wide ? "\xff\xfe" : "\xef\xbb\xbf", file) >= 0);
        for (const char *at = plan; *at != '\0'; at++) {
            assert_int_equal(fwrite((char[]){*at, 0}, wide ? 2 : 1, 1, file), 1);
        }
        assert_int_equal(fclose(file), 0);
        assert_int_equal(run(fixture, "move apply plan"), 1);
        assert_int_equal(unlink("plan"), 0);
        assert_non_null(strstr(fixture->errors, wide ? "UTF-16; save it as UTF-8" : "partition 1 of the plan"));
    }
}

static void results_that_cannot_be_written_are_an_error(void **state)
{
    static const char *const lines[] = {"--help", "version", "version -o json", "explain", "dev status --dir c"};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        assert_int_equal(run_into(fixture, "/dev/full", lines[i]), 1);
        assert_non_null(strstr(fixture->errors, "cannot write the results: No space left on device"));
    }
}

static void all_errors_are_explained_as_json_too(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(run(fixture, "explain -o json"), 0);
    assert_non_null(strstr(fixture->out, "{\"code\":19,\"name\":\"NOT_ENOUGH_REPLICAS\",\"retriable\":true,"));
}

/* A line of help that is typed as it stands does what it says, and no more. */
static void commands_in_help_stand_alone(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(run(fixture, "--help"), 0);
    assert_non_null(strstr(fixture->out, "  millrace topic create hello --partitions 3\n"));
    assert_int_equal(run(fixture, "consume --help"), 0);
    assert_non_null(strstr(fixture->out, "(default \\n)\n"));
    assert_non_null(strstr(fixture->out, "= %s\\n'\n"));
}

static void every_command_tells_the_version(void **state)
{
    static const char *const lines[] = {"--version", "version", "topic --version", "consume --version", "dev up -V"};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        assert_int_equal(run(fixture, lines[i]), 0);
        assert_true(strncmp(fixture->out, "millrace ", 9) == 0);
        assert_int_equal(strlen(fixture->errors), 0);
    }
}

static void what_is_generated_is_well_formed(void **state)
{
    struct fixture *fixture = *state;
    const struct json_value *panels;
    struct json_value *dashboard;
    struct arena arena;
    size_t error_at;

    arena_init(&arena, 1 << 20);
    assert_int_equal(run(fixture, "generate grafana"), 0);
    assert_int_equal(json_read(string_of(fixture->out), &arena, &dashboard, &error_at), STATUS_OK);
    panels = json_find(dashboard, "panels");
    assert_non_null(panels);
    assert_int_equal(panels->kind, JSON_ARRAY);
    assert_non_null(json_find(panels->first, "targets"));
    arena_deinit(&arena);
    assert_int_equal(run(fixture, "generate alerts"), 0);
    assert_non_null(strstr(fixture->out, "      - alert: MillraceDown\n        expr: '(up == 0) "));
    assert_non_null(strstr(fixture->out, "and read its log'\n          runbook: 'runbooks/dead-host.md'\n"));
    assert_non_null(strstr(fixture->out, "expr: '(millrace_omitted_groups{reason=\"unknown\"} > 0) "));
    assert_non_null(strstr(fixture->out, "expr: '(millrace_scrape_stale_seconds > 0) "));
    assert_int_equal(run(fixture, "generate prometheus --name a'b"), 2);
}

static void alerts_and_logs_are_printed_as_json(void **state)
{
    static const char alerts[] = "{\"groups\":[{\"name\":\"millrace\",\"rules\":[{\"record\":\"millrace:";
    struct fixture *fixture = *state;

    assert_int_equal(run(fixture, "generate alerts -o json"), 0);
    assert_memory_equal(fixture->out, alerts, sizeof(alerts) - 1);
    assert_non_null(strstr(fixture->out, "\"}}]}]}\n"));
    assert_int_equal(run_into(fixture, "/dev/full", "generate alerts -o json"), 1);
    write_file("c/node-1.log", "first\nwhy=\"second\"\nthird\n");
    assert_int_equal(run(fixture, "dev logs --dir c -n 2 -o json"), 0);
    assert_int_equal(unlink("c/node-1.log"), 0);
    assert_non_null(strstr(fixture->out, "/controller-101.log\",\"lines\":[]},{\"role\":\"node\",\"id\":1,"));
    assert_non_null(strstr(fixture->out, "\"lines\":[\"why=\\\"second\\\"\",\"third\"]}]}\n"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int test_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_stopped_member_has_no_pid),
        TEST(commands_that_are_advised_name_the_cluster),
        TEST(scripts_purge_without_being_asked),
        TEST(passwords_come_from_files),
        TEST(a_password_is_the_first_line_of_a_utf8_file),
        TEST(plans_may_have_a_mark_but_not_be_utf16),
        TEST(results_that_cannot_be_written_are_an_error),
        TEST(all_errors_are_explained_as_json_too),
        TEST(commands_in_help_stand_alone),
        TEST(every_command_tells_the_version),
        TEST(what_is_generated_is_well_formed),
        TEST(alerts_and_logs_are_printed_as_json),
    };

    return cmocka_run_group_tests_name("run", tests, NULL, NULL);
}

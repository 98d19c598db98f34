/* millrace user create, ls, delete: manages the SCRAM credentials with which users authenticate. */
#include "cli/access/queue_owners.h"
#include "cli/client/confirm.h"
#include "cli/client/password.h"
#include "cli/client/session.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/users.h"
#include "common/acl/acl_input.h"
#include "common/base/memory.h"
#include "common/runtime/runtime.h"
#include "common/sasl/scram_pair.h"
#include "common/wire/error.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/describe_user_scram_credentials.h"

#include <stdio.h>

/* What a user has: one credential for each SCRAM. */
#define CREDENTIALS_MAX 2

/* False after an error line for each user that the server refused. */
static bool check_results(const struct server *server, const char *what,
                          const struct alter_user_scram_credentials_response *body)
{
    bool good = true;

    for (int32_t i = 0; i < body->results_count; i++) {
        char text[SCRAM_NAME_MAX + 64];
        /* A refused request has one result for each credential of a user. */
        const bool repeated = !good && i > 0 && body->results[i].error_code == body->results[i - 1].error_code &&
                              string_equal(body->results[i].user, body->results[i - 1].user);

        if (body->results[i].error_code != ERROR_NONE && !repeated) {
            snprintf(text, sizeof(text), "cannot %s user %.*s", what, STRING_ARGS(body->results[i].user));
            cli_server_error(text, server->name, body->results[i].error_code, body->results[i].error_message);
            good = false;
        }
    }
    return good;
}

static int alter(struct server *server, const char *what,
                 const struct alter_user_scram_credentials_request *request)
{
    struct reply reply;
    const struct alter_user_scram_credentials_response *body =
        server_call_or_complain(server, what, API_ALTER_USER_SCRAM_CREDENTIALS, request, &reply);
    const int code = body != NULL && check_results(server, what, body) ? EXIT_DONE : EXIT_FAILED;

    reply_deinit(&reply);
    return code;
}

/* The mechanisms that are wanted, ended by SASL_PLAIN; false after an error line. */
static bool take_mechanisms(const struct cli *cli, enum sasl_mechanism mechanisms[CREDENTIALS_MAX + 1])
{
    const char *name = arguments_value(&cli->arguments, "mechanism");

    mechanisms[0] = SASL_SCRAM_SHA_256;
    mechanisms[1] = SASL_SCRAM_SHA_512;
    mechanisms[2] = SASL_PLAIN;
    if (name == NULL) {
        return true;
    }
    if (!sasl_mechanism_find(string_of(name), &mechanisms[0]) || mechanisms[0] == SASL_PLAIN ||
        mechanisms[0] == SASL_OAUTHBEARER) {
        cli_error("--mechanism: \"%s\" is not SCRAM-SHA-256 or SCRAM-SHA-512", name);
        cli_hint("without --mechanism, the user can authenticate with both and with PLAIN");
        return false;
    }
    mechanisms[1] = SASL_PLAIN;
    return true;
}

/* Whether the user is known to have a password for one of the mechanisms. Prints nothing. */
static bool has_password(struct server *server, const char *name, const enum sasl_mechanism *mechanisms)
{
    struct describe_user_scram_credentials_request_users user = {.name = string_of(name)};
    const struct describe_user_scram_credentials_request request = {.users = &user, .users_count = 1};
    struct reply reply;
    const struct describe_user_scram_credentials_response *body =
        server_query(server, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, &reply);
    const int32_t count = body != NULL && body->results_count == 1 ? body->results->credential_infos_count : 0;
    bool found = false;

    for (int32_t i = 0; i < count; i++) {
        for (int j = 0; mechanisms[j] != SASL_PLAIN; j++) {
            found = found || body->results->credential_infos[i].mechanism == (int8_t)mechanisms[j];
        }
    }
    reply_deinit(&reply);
    return found;
}

static int store_password(struct server *server, const char *name, const char *password,
                          const enum sasl_mechanism *mechanisms)
{
    struct alter_user_scram_credentials_request_upsertions wanted[CREDENTIALS_MAX];
    struct alter_user_scram_credentials_request request;
    uint8_t salts[CREDENTIALS_MAX][SCRAM_PAIR_SALT_SIZE];
    struct scram_key salted[CREDENTIALS_MAX];
    int code;

    alter_user_scram_credentials_request_init(&request);
    request.upsertions = wanted;
    runtime_fill_random(salts, sizeof(salts));
    for (int i = 0; mechanisms[i] != SASL_PLAIN; i++) {
        scram_salt_password(mechanisms[i], bytes_of_string(string_of(password)),
                            bytes_of(salts[i], SCRAM_PAIR_SALT_SIZE), SCRAM_PAIR_ITERATIONS, &salted[i]);
        alter_user_scram_credentials_request_upsertions_init(&wanted[i]);
        wanted[i].name = string_of(name);
        wanted[i].mechanism = (int8_t)mechanisms[i];
        wanted[i].iterations = SCRAM_PAIR_ITERATIONS;
        wanted[i].salt = bytes_of(salts[i], SCRAM_PAIR_SALT_SIZE);
        wanted[i].salted_password = bytes_of(salted[i].data, scram_key_size(mechanisms[i]));
        request.upsertions_count++;
    }
    code = alter(server, "create", &request);
    scram_cleanse(salted, sizeof(salted));
    return code;
}

static const enum sasl_mechanism BOTH_SCRAMS[] = {SASL_SCRAM_SHA_256, SASL_SCRAM_SHA_512, SASL_PLAIN};

bool user_has_password(struct server *server, const char *name)
{
    return has_password(server, name, BOTH_SCRAMS);
}

bool user_set_random_password(struct server *server, const char *name, char password[USER_PASSWORD_SIZE])
{
    struct uuid random;

    runtime_fill_random(&random, sizeof(random));
    return store_password(server, name, uuid_format(random, password), BOTH_SCRAMS) == EXIT_DONE;
}

/* The controller has deleted the other credential if the two were a pair. The server that is asked may not know that
 * yet, so the note names both outcomes. */
static void note_other_mechanism(const char *name, enum sasl_mechanism other, bool replaces)
{
    if (replaces) {
        cli_note("warning: user %s can no longer use %s, unless a Kafka tool has set that password separately; to "
                 "change both, leave out --mechanism", name, sasl_mechanism_name(other));
    } else {
        cli_note("warning: user %s keeps its previous password for %s%s; to change both, leave out --mechanism", name,
                 sasl_mechanism_name(other),
                 other == SASL_SCRAM_SHA_512 ? ", which PLAIN, the console and the registry use too" : "");
    }
}

static int create(struct cli *cli, struct server *server, const char *name, const char *password,
                  const enum sasl_mechanism *mechanisms)
{
    const enum sasl_mechanism other[] = {mechanisms[0] == SASL_SCRAM_SHA_256 ? SASL_SCRAM_SHA_512 : SASL_SCRAM_SHA_256,
                                         SASL_PLAIN};
    const bool replaces = has_password(server, name, mechanisms);
    const bool has_other = mechanisms[1] == SASL_PLAIN && has_password(server, name, other);
    const bool created = !replaces && !has_other;
    const int code = store_password(server, name, password, mechanisms);

    if (code != EXIT_DONE) {
        return code;
    }
    if (replaces) {
        cli_note("warning: user %s already existed, and its password was replaced; its clients need the new one", name);
    }
    if (has_other) {
        note_other_mechanism(name, other[0], replaces);
    }
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_text(json, "user", name);
        json_member_bool(json, "created", created);
        cli_json_end(cli);
    } else {
        cli_note("user %s %s authenticate with this password", name, created ? "was created, and can" : "can now");
    }
    return EXIT_DONE;
}

int user_create_command(struct cli *cli)
{
    const char *name = cli->arguments.values[0];
    const char *warning = acl_user_name_warning(string_of(name));
    enum sasl_mechanism mechanisms[CREDENTIALS_MAX + 1];
    char password[PASSWORD_MAX];
    struct server *server;
    int code = EXIT_FAILED;

    if (!take_mechanisms(cli, mechanisms)) {
        return EXIT_USAGE;
    }
    if (warning != NULL) {
        cli_note("warning: user \"%s\": %s", name, warning);
    }
    if (password_read(cli, name, password)) {
        server = cli_admin(cli);
        code = server != NULL ? create(cli, server, name, password, mechanisms) : EXIT_FAILED;
    }
    explicit_bzero(password, sizeof(password));
    return code;
}

/* Asks for the named users, all if there are none; NULL after an error line. `reply` must be given back in any case. */
static const struct describe_user_scram_credentials_response *describe(struct server *server, const char *const *names,
                                                                       int count, struct reply *reply)
{
    struct describe_user_scram_credentials_request request;
    const struct describe_user_scram_credentials_response *body;

    describe_user_scram_credentials_request_init(&request);
    request.users = memory_alloc_zero((size_t)count + 1, sizeof(*request.users));
    request.users_count = count;
    for (int i = 0; i < count; i++) {
        request.users[i].name = string_of(names[i]);
    }
    body = server_call_or_complain(server, "list users", API_DESCRIBE_USER_SCRAM_CREDENTIALS, &request, reply);
    memory_free(request.users);
    return body != NULL && server_check(server, "list users", body->error_code, body->error_message) ? body : NULL;
}

static const char *mechanism_name(int8_t mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 || mechanism == SASL_SCRAM_SHA_512
               ? sasl_mechanism_name((enum sasl_mechanism)mechanism)
               : "unknown";
}

static void print_json(struct cli *cli, const struct describe_user_scram_credentials_response *body)
{
    struct json_writer *json = &cli->writer;

    cli_list_begin(cli, "users");
    for (int32_t i = 0; i < body->results_count; i++) {
        json_begin_object(json);
        json_member_string(json, "name", body->results[i].user);
        json_name(json, "credentials");
        json_begin_array(json);
        for (int32_t j = 0; j < body->results[i].credential_infos_count; j++) {
            json_begin_object(json);
            json_member_text(json, "mechanism", mechanism_name(body->results[i].credential_infos[j].mechanism));
            json_member_number(json, "iterations", body->results[i].credential_infos[j].iterations);
            json_end_object(json);
        }
        json_end_array(json);
        json_end_object(json);
    }
    cli_list_end(cli);
}

static void print_table(struct cli *cli, const struct describe_user_scram_credentials_response *body)
{
    struct table table;

    table_init(&table, "USER MECHANISMS");
    for (int32_t i = 0; i < body->results_count; i++) {
        char mechanisms[64] = "";
        size_t size = 0;

        for (int32_t j = 0; j < body->results[i].credential_infos_count && size < sizeof(mechanisms); j++) {
            size += (size_t)snprintf(mechanisms + size, sizeof(mechanisms) - size, "%s%s", j > 0 ? "," : "",
                                     mechanism_name(body->results[i].credential_infos[j].mechanism));
        }
        table_string(&table, body->results[i].user);
        table_cell(&table, "%s", mechanisms);
    }
    cli_table_end(cli, &table);
}

int user_ls_command(struct cli *cli)
{
    struct server *server = cli_admin(cli);
    const struct describe_user_scram_credentials_response *body;
    struct reply reply;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    body = describe(server, NULL, 0, &reply);
    if (body != NULL && cli->json) {
        print_json(cli, body);
    } else if (body != NULL && body->results_count == 0) {
        cli_note("no users exist; create one: millrace user create NAME");
    } else if (body != NULL) {
        print_table(cli, body);
    }
    reply_deinit(&reply);
    return body != NULL ? EXIT_DONE : EXIT_FAILED;
}

/* Adds a deletion for each credential of each user; false after an error line for each unknown user. */
static bool collect(const struct server *server, const struct describe_user_scram_credentials_response *body,
                    struct alter_user_scram_credentials_request *request)
{
    bool good = true;

    for (int32_t i = 0; i < body->results_count; i++) {
        char text[SCRAM_NAME_MAX + 64];

        if (body->results[i].error_code != ERROR_NONE) {
            snprintf(text, sizeof(text), "cannot delete user %.*s", STRING_ARGS(body->results[i].user));
            cli_server_error(text, server->name, body->results[i].error_code,
                             body->results[i].error_code == ERROR_RESOURCE_NOT_FOUND ? STRING("there is no such user")
                                                                                     : body->results[i].error_message);
            good = false;
        }
        for (int32_t j = 0; j < body->results[i].credential_infos_count && j < CREDENTIALS_MAX; j++) {
            struct alter_user_scram_credentials_request_deletions *row =
                &request->deletions[request->deletions_count++];

            alter_user_scram_credentials_request_deletions_init(row);
            row->name = body->results[i].user;
            row->mechanism = body->results[i].credential_infos[j].mechanism;
        }
    }
    return good;
}

int user_delete_command(struct cli *cli)
{
    const int count = cli->arguments.value_count;
    struct server *server = cli_admin(cli);
    const struct describe_user_scram_credentials_response *body;
    struct alter_user_scram_credentials_request request;
    struct reply reply;
    int code = EXIT_FAILED;

    if (server != NULL) {
        queue_owners_warn_of_users(server, cli->arguments.values, count);
    }
    if (server == NULL || !confirm(cli, "delete %d user%s", count, count == 1 ? "" : "s")) {
        return EXIT_FAILED;
    }
    alter_user_scram_credentials_request_init(&request);
    request.deletions = memory_alloc_zero(CREDENTIALS_MAX * (size_t)count, sizeof(*request.deletions));
    body = describe(server, cli->arguments.values, count, &reply);
    if (body != NULL && body->results_count <= count && collect(server, body, &request)) {
        code = alter(server, "delete", &request);
    }
    if (code == EXIT_DONE && cli->json) {
        json_member_number(cli_json_begin(cli), "deleted", count);
        cli_json_end(cli);
    } else if (code == EXIT_DONE) {
        cli_note("%d user%s deleted and disconnected; ACLs and quotas stay", count, count == 1 ? "" : "s");
    }
    reply_deinit(&reply);
    memory_free(request.deletions);
    return code;
}

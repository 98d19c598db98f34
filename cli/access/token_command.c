/* millrace token ls, revoke: lists and revokes delegation tokens. Their HMACs are secrets and are never shown. */
#include "cli/access/access_commands.h"
#include "cli/client/confirm.h"
#include "cli/client/session.h"
#include "common/wire/error.h"
#include "wire/describe_delegation_token.h"
#include "wire/expire_delegation_token.h"

#include <time.h>

#define LIST "list delegation tokens"
#define REVOKE "revoke a delegation token"
#define WHO_SEES "only a token's users, super users and those with DescribeTokens on its owner see it"

/* NULL after an error line. `reply` must be released in any case. */
static const struct describe_delegation_token_response *describe(struct server *server, struct reply *reply)
{
    const struct describe_delegation_token_request request = {.owners_count = -1};
    const struct describe_delegation_token_response *body =
        server_call_or_complain(server, LIST, API_DESCRIBE_DELEGATION_TOKEN, &request, reply);

    return body != NULL && server_check(server, LIST, body->error_code, STRING_NULL) ? body : NULL;
}

/* A user that has requested a token for another owner has its HMAC too. */
static bool is_of_user(const struct describe_delegation_token_response_tokens *token, const char *user)
{
    const char *name = strncmp(user, "User:", strlen("User:")) == 0 ? user + strlen("User:") : user;

    return string_is(token->principal_name, name) || string_is(token->token_requester_principal_name, name);
}

/* Without --user and ids, every token is selected. */
static bool is_selected(const struct cli *cli, const struct describe_delegation_token_response_tokens *token)
{
    bool owned = !arguments_has(&cli->arguments, "user");
    bool named = cli->arguments.value_count == 0;
    size_t at = 0;

    for (const char *user; !owned && (user = arguments_next(&cli->arguments, "user", &at)) != NULL;) {
        owned = is_of_user(token, user);
    }
    for (int i = 0; i < cli->arguments.value_count && !named; i++) {
        named = string_is(token->token_id, cli->arguments.values[i]);
    }
    return named && owned;
}

static int count_selected(const struct cli *cli, const struct describe_delegation_token_response *body)
{
    int count = 0;

    for (int32_t i = 0; i < body->tokens_count; i++) {
        count += is_selected(cli, &body->tokens[i]) ? 1 : 0;
    }
    return count;
}

static void print_json(struct cli *cli, const struct describe_delegation_token_response *body)
{
    struct json_writer *json = &cli->writer;

    cli_list_begin(cli, "tokens");
    for (int32_t i = 0; i < body->tokens_count; i++) {
        const struct describe_delegation_token_response_tokens *token = &body->tokens[i];

        if (is_selected(cli, token)) {
            json_begin_object(json);
            json_member_string(json, "id", token->token_id);
            json_member_string(json, "owner", token->principal_name);
            json_member_string(json, "requester", token->token_requester_principal_name);
            json_member_number(json, "issue_timestamp", token->issue_timestamp);
            json_member_number(json, "expiry_timestamp", token->expiry_timestamp);
            json_member_number(json, "max_timestamp", token->max_timestamp);
            json_end_object(json);
        }
    }
    cli_list_end(cli);
}

static void add_time(struct table *table, int64_t ms)
{
    const time_t seconds = (time_t)(ms / 1000);
    char text[64] = "unknown";
    struct tm utc;

    if (gmtime_r(&seconds, &utc) != NULL) {
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &utc);
    }
    table_cell(table, "%s", text);
}

static void print_table(struct cli *cli, const struct describe_delegation_token_response *body)
{
    struct table table;

    table_init(&table, "ID OWNER REQUESTER EXPIRES");
    for (int32_t i = 0; i < body->tokens_count; i++) {
        const struct describe_delegation_token_response_tokens *token = &body->tokens[i];

        if (is_selected(cli, token)) {
            table_string(&table, token->token_id);
            table_string(&table, token->principal_name);
            table_string(&table, token->token_requester_principal_name);
            add_time(&table, token->expiry_timestamp);
        }
    }
    cli_table_end(cli, &table);
}

int token_ls_command(struct cli *cli)
{
    struct server *server = cli_admin(cli);
    struct reply reply;

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct describe_delegation_token_response *body = describe(server, &reply);

    if (body != NULL && cli->json) {
        print_json(cli, body);
    } else if (body != NULL && count_selected(cli, body) == 0) {
        cli_note("no delegation token was found; " WHO_SEES);
    } else if (body != NULL) {
        print_table(cli, body);
    }
    reply_deinit(&reply);
    return body != NULL ? EXIT_DONE : EXIT_FAILED;
}

/* False after an error line for each id or user that selects no token. */
static bool check_selection(const struct cli *cli, const struct describe_delegation_token_response *body)
{
    bool good = true;
    size_t at = 0;

    for (int i = 0; i < cli->arguments.value_count; i++) {
        bool found = false;

        for (int32_t j = 0; j < body->tokens_count && !found; j++) {
            found = string_is(body->tokens[j].token_id, cli->arguments.values[i]);
        }
        if (!found) {
            cli_error("delegation token %s was not found", cli->arguments.values[i]);
            good = false;
        }
    }
    for (const char *user; (user = arguments_next(&cli->arguments, "user", &at)) != NULL;) {
        bool found = false;

        for (int32_t j = 0; j < body->tokens_count && !found; j++) {
            found = is_of_user(&body->tokens[j], user);
        }
        if (!found) {
            cli_error("no delegation token of this user was found: %s", user);
            good = false;
        }
    }
    if (!good) {
        cli_hint(WHO_SEES);
    }
    return good;
}

static bool revoke_token(struct server *server, const struct describe_delegation_token_response_tokens *token)
{
    const struct expire_delegation_token_request request = {.hmac = token->hmac, .expiry_time_period_ms = -1};
    struct reply reply;
    const struct expire_delegation_token_response *body =
        server_call_or_complain(server, REVOKE, API_EXPIRE_DELEGATION_TOKEN, &request, &reply);
    const bool refused = body != NULL && body->error_code == ERROR_DELEGATION_TOKEN_OWNER_MISMATCH;
    const bool done = body != NULL && server_check(server, REVOKE, body->error_code, STRING_NULL);

    if (refused) {
        cli_hint("only its owner, its renewers and users with Alter on the cluster may revoke a token");
    }
    reply_deinit(&reply);
    return done;
}

static int revoke_selected(struct cli *cli, struct server *server,
                           const struct describe_delegation_token_response *body)
{
    const int count = count_selected(cli, body);
    int revoked = 0;

    if (!confirm(cli, "revoke %d delegation token%s", count, count == 1 ? "" : "s")) {
        return EXIT_FAILED;
    }
    for (int32_t i = 0; i < body->tokens_count; i++) {
        if (!is_selected(cli, &body->tokens[i])) {
            continue;
        }
        if (!revoke_token(server, &body->tokens[i])) {
            cli_note("%d of %d tokens were revoked", revoked, count);
            return EXIT_FAILED;
        }
        revoked++;
    }
    if (cli->json) {
        json_member_number(cli_json_begin(cli), "revoked", revoked);
        cli_json_end(cli);
    } else {
        cli_note("%d delegation token%s revoked and disconnected", revoked, revoked == 1 ? "" : "s");
    }
    return EXIT_DONE;
}

int token_revoke_command(struct cli *cli)
{
    struct reply reply;

    if ((cli->arguments.value_count == 0) == (arguments_value(&cli->arguments, "user") == NULL)) {
        cli_error("token revoke takes either the ids of tokens or --user");
        cli_hint("list the tokens: millrace token ls");
        return EXIT_USAGE;
    }
    struct server *server = cli_admin(cli);

    if (server == NULL) {
        return EXIT_FAILED;
    }
    const struct describe_delegation_token_response *body = describe(server, &reply);
    const int code = body != NULL && check_selection(cli, body) ? revoke_selected(cli, server, body) : EXIT_FAILED;

    reply_deinit(&reply);
    return code;
}

/* millrace acl ls, add, rm. */
#include "cli/access/access_commands.h"
#include "cli/access/acl_requests.h"
#include "cli/access/acl_rules.h"
#include "cli/access/queue_owners.h"
#include "cli/client/confirm.h"
#include "cli/text/acl_text.h"

static const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

static int list_acls(struct cli *cli, struct acl_list *found)
{
    struct string *principals = arena_need(&found->arena, cli->arguments.option_count + 1, sizeof(*principals));
    const bool by_resource = cli->arguments.value_count > 0;
    struct acl filter = ACL_FILTER_ALL;
    size_t users = 0;
    size_t at = 0;

    for (const char *user; (user = arguments_next(&cli->arguments, "user", &at)) != NULL;) {
        if (!acl_read_user(user, &found->arena, &filter)) {
            return EXIT_USAGE;
        }
        principals[users++] = filter.principal;
    }
    principals[users] = users > 0 ? ACL_EVERY_PRINCIPAL : filter.principal;
    if (by_resource && !acl_read_resource(cli->arguments.values[0], &found->arena, &filter)) {
        return EXIT_USAGE;
    }
    if (filter.pattern_type == ACL_LITERAL) {
        filter.pattern_type = ACL_MATCH;
    }
    struct server *server = cli_admin(cli);

    for (size_t i = 0; i <= users; i++) {
        filter.principal = principals[i];
        if (server == NULL || !acls_describe(server, "list ACLs", &filter, found)) {
            return EXIT_FAILED;
        }
    }
    acl_list_sort(found);
    if (cli->json) {
        acl_list_json(cli_json_begin(cli), found);
        cli_json_end(cli);
    } else if (found->count > 0) {
        acl_list_print(cli, found);
    } else if (users > 0 || by_resource) {
        cli_note("no ACL matches");
    } else {
        cli_note("no ACLs exist; add one: millrace acl add USER producer topic:NAME");
    }
    return EXIT_DONE;
}

int acl_ls_command(struct cli *cli)
{
    struct acl_list found;

    acl_list_init(&found);
    const int code = list_acls(cli, &found);

    acl_list_deinit(&found);
    return code;
}

/* The JSON result of a change: the ACLs that it is about, and how many of them it changed or would change. */
static void print_change(struct cli *cli, const struct acl_list *acls, const char *name, size_t count)
{
    struct json_writer *json = cli_json_begin(cli);

    acl_list_json(json, acls);
    json_member_number(json, name, (int64_t)count);
    json_member_bool(json, "dry_run", arguments_has(&cli->arguments, "dry-run"));
    cli_json_end(cli);
}

static int add_acls(struct cli *cli, const struct acl_list *rules, struct acl_list *existing)
{
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    struct server *server = cli_admin(cli);
    struct acl filter = ACL_FILTER_ALL;
    const struct acl *last = NULL;
    size_t added = 0;

    filter.principal = rules->items[0].principal;
    if (server == NULL || !acls_describe(server, "add ACLs", &filter, existing)) {
        return EXIT_FAILED;
    }
    acls_warn_of_principal(server, &rules->items[0]);
    queue_owners_warn_of_acls(server, acl_list_array(rules), (struct acl_array){0});
    acl_list_sort(existing);
    for (size_t i = 0; i < rules->count; i++) {
        if (!acl_list_has(existing, &rules->items[i])) {
            last = &rules->items[i];
            added++;
        }
    }
    if (!dry) {
        /* Existing ACLs are sent too: the server that listed them may not have seen their deletion yet. */
        if (!acls_create(server, "add ACLs", acl_list_array(rules))) {
            return EXIT_FAILED;
        }
        acls_settle(cli->session, last != NULL ? last : &rules->items[rules->count - 1], true);
    }
    if (cli->json) {
        print_change(cli, rules, "added", added);
        return EXIT_DONE;
    }
    acl_list_print(cli, rules);
    if (added < rules->count) {
        cli_note("%zu ACL%s existed already", rules->count - added, plural(rules->count - added));
    }
    cli_note("%zu ACL%s %s", added, plural(added), dry ? "would be added" : "added");
    return EXIT_DONE;
}

/* Standard error, where the question is: standard output may be a file, or hold JSON. */
static void show_before_question(const struct acl_list *acls)
{
    struct buffer text;

    buffer_init(&text);
    for (size_t i = 0; i < acls->count; i++) {
        buffer_clear(&text);
        acl_append(&text, &acls->items[i]);
        cli_line("  ", (struct string){(const char *)text.data, text.size});
    }
    buffer_deinit(&text);
}

static int remove_acls(struct cli *cli, const struct acl_list *filters, struct acl_list *found)
{
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    const bool asks = !dry && !arguments_has(&cli->arguments, "yes");
    struct server *server = cli_admin(cli);

    for (size_t i = 0; i < filters->count; i++) {
        if (server == NULL || !acls_describe(server, "remove ACLs", &filters->items[i], found)) {
            return EXIT_FAILED;
        }
    }
    acl_list_sort(found);
    if (found->count == 0) {
        cli_error("no ACL matches; nothing was removed");
        cli_hint("write the user and the resource as millrace acl ls shows them; add --deny to remove a denial");
        return EXIT_FAILED;
    }
    if (asks) {
        show_before_question(found);
    }
    queue_owners_warn_of_acls(server, (struct acl_array){0}, acl_list_array(found));
    if (!dry) {
        if (!confirm(cli, "remove %zu ACL%s", found->count, plural(found->count)) ||
            !acls_delete(server, "remove ACLs", acl_list_array(found))) {
            return EXIT_FAILED;
        }
        acls_settle(cli->session, &found->items[found->count - 1], false);
    }
    if (cli->json) {
        print_change(cli, found, "removed", found->count);
        return EXIT_DONE;
    }
    if (!asks) {
        acl_list_print(cli, found);
    }
    cli_note("%zu ACL%s %s", found->count, plural(found->count), dry ? "would be removed" : "removed");
    return EXIT_DONE;
}

static int change(struct cli *cli, bool remove)
{
    struct acl_list rules;
    struct acl_list stored;
    int code = EXIT_USAGE;

    acl_list_init(&rules);
    acl_list_init(&stored);
    if (acl_rules_read(&cli->arguments, remove, &rules)) {
        code = remove ? remove_acls(cli, &rules, &stored) : add_acls(cli, &rules, &stored);
    }
    acl_list_deinit(&stored);
    acl_list_deinit(&rules);
    return code;
}

int acl_add_command(struct cli *cli)
{
    return change(cli, false);
}

int acl_rm_command(struct cli *cli)
{
    return change(cli, true);
}

/* millrace acl export and acl import. */
#include "cli/access/access_commands.h"
#include "cli/access/acl_requests.h"
#include "cli/access/queue_owners.h"
#include "cli/client/confirm.h"
#include "cli/text/acl_text.h"
#include "cli/text/text_file.h"
#include "common/acl/acl_input.h"
#include "common/json/json_place.h"

#define IMPORT_ACLS "import ACLs"
/* Memory for a parsed file: twice what the 500,000 ACLs that a cluster can have take. */
#define ACL_TREE_BYTES_MAX ((size_t)1 << 30)

int acl_export_command(struct cli *cli)
{
    struct server *server = cli_admin(cli);
    struct acl_list found;

    acl_list_init(&found);
    bool done = server != NULL && acls_describe(server, "export ACLs", &ACL_FILTER_ALL, &found);

    if (done) {
        acl_file_write(acl_list_array(&found), &cli->text);
        done = cli_print(buffer_bytes(&cli->text));
        buffer_clear(&cli->text);
    }
    acl_list_deinit(&found);
    return done ? EXIT_DONE : EXIT_FAILED;
}

/* Prints a line for each ACL after `sign`, on standard error, where the question is. */
static void show_changes(const char *sign, struct acl_array acls, bool warns, bool groups_on)
{
    struct buffer text;

    buffer_init(&text);
    for (size_t i = 0; i < acls.count; i++) {
        const char *problem = warns ? acl_input_warning(&acls.items[i], groups_on) : NULL;

        buffer_clear(&text);
        acl_append(&text, &acls.items[i]);
        if (problem != NULL) {
            buffer_append_format(&text, " (warning: %s)", problem);
        }
        cli_line(sign, (struct string){(const char *)text.data, text.size});
    }
    buffer_deinit(&text);
}

static void member_acls(struct json_writer *json, const char *name, struct acl_array acls)
{
    json_name(json, name);
    json_begin_array(json);
    for (size_t i = 0; i < acls.count; i++) {
        acl_write_json(json, &acls.items[i], false);
    }
    json_end_array(json);
}

static bool apply_import(struct cli *cli, struct server *server, const struct acl_import *plan)
{
    const bool removes = plan->removed.count > 0;
    const struct acl_array last = removes ? plan->removed : plan->added;

    if (removes && !confirm(cli, "add %zu and remove %zu ACLs", plan->added.count, plan->removed.count)) {
        return false;
    }
    if (!acls_create(server, IMPORT_ACLS, plan->added)) {
        return false;
    }
    if (!acls_delete(server, IMPORT_ACLS, plan->removed)) {
        cli_note("the file's ACLs exist; to remove the others, repeat the command as a user with Alter on the cluster");
        return false;
    }
    if (last.count > 0) {
        acls_settle(cli->session, &last.items[last.count - 1], !removes);
    }
    return true;
}

static int import_wanted(struct cli *cli, struct acl_array wanted, struct acl_list *existing)
{
    const bool dry = arguments_has(&cli->arguments, "dry-run");
    struct server *server = cli_admin(cli);

    if (server == NULL || !acls_describe(server, IMPORT_ACLS, &ACL_FILTER_ALL, existing)) {
        return EXIT_FAILED;
    }
    const struct acl_import plan =
        acl_import_plan(wanted, acl_list_array(existing), arguments_has(&cli->arguments, "replace"), &existing->arena);
    bool has_groups = false;

    for (size_t i = 0; i < plan.added.count; i++) {
        has_groups = has_groups || acl_names_group(plan.added.items[i].principal);
    }
    show_changes("+ ", plan.added, true, has_groups && acls_groups_on(server));
    show_changes("- ", plan.removed, false, false);
    queue_owners_warn_of_acls(server, plan.added, plan.removed);
    if (!dry && !apply_import(cli, server, &plan)) {
        return EXIT_FAILED;
    }
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        member_acls(json, "added", plan.added);
        member_acls(json, "removed", plan.removed);
        json_member_number(json, "unchanged", (int64_t)plan.unchanged);
        json_member_bool(json, "dry_run", dry);
        cli_json_end(cli);
    }
    cli_note("%zu ACL%s %sadded, %zu removed, %zu existed already", plan.added.count, plan.added.count == 1 ? "" : "s",
             dry ? "would be " : "", plan.removed.count, plan.unchanged);
    return EXIT_DONE;
}

static int import_text(struct cli *cli, const char *name, struct string text, struct arena *tree, struct acl_list *list)
{
    struct json_value *file = NULL;
    struct acl_array wanted = {.count = 0};
    size_t error_at = 0;
    const enum status status = json_read(text, tree, &file, &error_at);

    if (status == STATUS_TOO_LARGE) {
        cli_error("%s: the JSON has too many values or levels", name);
        return EXIT_FAILED;
    }
    const char *problem =
        status == STATUS_OK ? acl_file_read(file, &list->arena, &wanted)
                            : arena_format(&list->arena, "invalid JSON at %s", json_place_of(text, error_at).text).data;

    if (problem != NULL) {
        cli_error("%s: %s", name, problem);
        cli_hint("no ACL was changed; the format is that of: millrace acl export");
        return EXIT_FAILED;
    }
    return import_wanted(cli, wanted, list);
}

int acl_import_command(struct cli *cli)
{
    const char *name = cli->arguments.values[0];
    struct acl_list existing;
    struct buffer text;
    struct arena tree;
    int code = EXIT_FAILED;

    acl_list_init(&existing);
    buffer_init(&text);
    arena_init(&tree, ACL_TREE_BYTES_MAX);
    const int error = text_file_read(name, &text);

    if (error != 0) {
        cli_error("cannot read %s: %s", name, text_file_error(error));
    } else {
        code = import_text(cli, strcmp(name, "-") == 0 ? "standard input" : name,
                           text.size > 0 ? (struct string){(const char *)text.data, text.size} : STRING(""), &tree,
                           &existing);
    }
    arena_deinit(&tree);
    buffer_deinit(&text);
    acl_list_deinit(&existing);
    return code;
}

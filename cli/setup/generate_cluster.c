/* millrace generate cluster: its options, the files of clients, and its report. See setup.h. */
#include "cli/client/profiles.h"
#include "cli/setup/setup.h"
#include "cli/setup/setup_commands.h"
#include "cli/tools/monitoring_files.h"
#include "common/base/memory.h"
#include "common/runtime/runtime.h"

#include <unistd.h>

#define PASSWORD_BYTES 24
#define BOOTSTRAP_HOSTS_MAX 8

const struct option generate_cluster_options[] = {
    {"dir", 0, "FOLDER", "the folder of the cluster's files (default cluster)"},
    {"name", 0, "NAME", "the name of a new cluster (default prod), and of the administrator's profile"},
    {"store", 0, "URL", "back up to this object store: s3://BUCKET[/PREFIX] or file:///PATH"},
    {"store-region", 0, "REGION", "the bucket's region"},
    {"store-endpoint", 0, "URL", "the S3 server, if it is not Amazon's"},
    {"store-credentials", 0, "FILE", "the store's keys, in the format of ~/.aws/credentials; every host gets a copy"},
    {"certificates", 0, "FOLDER", "take authority.pem, HOST.pem and HOST.key from here instead of issuing them"},
    {"renew", 0, NULL, "replace the certificates and their keys: of the named hosts, or else of all"},
    NO_OPTION,
};
const struct example generate_cluster_examples[] = {
    {"generate cluster m1.example:rack-a m2.example:rack-b m3.example:rack-c", "write the files of three hosts"},
    {"generate cluster m4.example:rack-a", "add a node"},
    {"generate cluster --renew", "issue certificates for two more years"},
    NO_EXAMPLE,
};

static void plan_passwords(struct setup *setup)
{
    static const char *const files[] = {"member.password", "admin.password", "prometheus.password"};

    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        uint8_t random[PASSWORD_BYTES];
        struct buffer text = {0};

        runtime_fill_random(random, sizeof(random));
        for (size_t k = 0; k < sizeof(random); k++) {
            buffer_append_format(&text, "%02x%s", random[k], k + 1 == sizeof(random) ? "\n" : "");
        }
        setup_plan(setup, files[i], setup_take_text(setup, &text));
    }
}

static const char *list_servers(struct setup *setup, enum setup_role role)
{
    const char *servers = "";

    for (size_t i = 0, count = 0; i < setup->host_count && count < BOOTSTRAP_HOSTS_MAX; i++) {
        if (setup->hosts[i].properties[role] != NULL) {
            servers = SETUP_TEXT(setup, "%s%s%s:%d", servers, count++ > 0 ? "," : "", setup->hosts[i].name,
                                 role == SETUP_NODE ? 9092 : 9093);
        }
    }
    return servers;
}

/* Appends a user's client properties. A profile has its own key for the servers. */
static bool append_client(struct setup *setup, const char *user, const char *servers_key, struct buffer *out)
{
    const char *password = NULL;

    if (!setup_read(setup, SETUP_TEXT(setup, "%s.password", user), true, &password)) {
        return false;
    }
    profile_append_property(out, servers_key, list_servers(setup, SETUP_NODE));
    profile_append_property(out, "security.protocol", "SASL_SSL");
    profile_append_property(out, "ssl.truststore.location", SETUP_TEXT(setup, "%s/authority.pem", setup->folder));
    profile_append_property(out, "sasl.mechanism", "SCRAM-SHA-512");
    profile_append_property(out, "sasl.username", user);
    profile_append_property(out, "sasl.password", SETUP_TEXT(setup, "%.*s", (int)strcspn(password, "\r\n"), password));
    return true;
}

/* The files that only a new cluster gets. */
static bool plan_clients(struct setup *setup)
{
    struct buffer member = {0};
    struct buffer alerts = {0};
    const char *password = NULL;

    if (!setup_read(setup, "prometheus.password", true, &password) ||
        !append_client(setup, "member", "bootstrap.servers", &member)) {
        return false;
    }
    monitoring_append_alerts(&alerts);
    setup_plan(setup, "member.conf", setup_take_text(setup, &member));
    setup_plan(setup, "prometheus/alerts.yml", setup_take_text(setup, &alerts));
    setup_plan(setup, "prometheus/" PASSWORD_FILE, password);
    return true;
}

/* Leaves `text` empty if this cluster has the profile already. The profile names no cluster.id, which a restore
 * changes; the administrator's password tells clusters apart. */
static bool plan_profile(struct setup *setup, const char *name, struct buffer *text)
{
    char path[PROFILE_PATH_MAX];
    const char *present = NULL;
    const char *password = NULL;

    if (!profile_path(name, path) || !setup_read_path(setup, path, false, &present) ||
        !setup_read(setup, "admin.password", true, &password)) {
        return false;
    }
    if (present == NULL) {
        profile_append_property(text, PROFILE_KNOWN_CONTROLLERS, list_servers(setup, SETUP_CONTROLLER));
        return append_client(setup, "admin", "bootstrap", text);
    }
    if (!string_equal(string_of(setup_property(setup, present, "sasl.password")),
                      (struct string){password, strcspn(password, "\r\n")})) {
        cli_error("the profile %s already exists", name);
        cli_hint("choose another name with --name NAME, or remove it: millrace profile rm %s", name);
        return false;
    }
    return true;
}

static void report_next_steps(struct setup *setup)
{
    bool settings_changed = false;

    for (const struct setup_file *file = setup->files; file != NULL; file = file->next) {
        settings_changed = settings_changed || strstr(file->name, "/controller.properties") != NULL;
    }
    if (setup->files == NULL) {
        cli_note("nothing has changed in %s", setup->folder);
    } else if (setup->old_count > 0) {
        cli_note("copy the changed files in hosts/HOST to /etc/millrace/ on that host%s",
                 settings_changed ? ", and restart the servers one at a time" : "");
    } else {
        cli_note("created %s; keep it, and keep it secret", setup->folder);
        cli_note("next, copy hosts/HOST to /etc/millrace/ on each host, start the servers, and create the user "
                 "admin, as the manual's page on installation shows");
    }
    if (setup->old_count == 0 && !arguments_has(&setup->cli->arguments, "store")) {
        cli_note("warning: without --store, nothing is backed up");
    }
}

/* `profile` is the one that was saved, or NULL. */
static void report_setup(struct setup *setup, const char *profile)
{
    struct cli *cli = setup->cli;
    struct table table;

    cli_rows_begin(cli, "written", "WRITTEN", &table);
    for (const struct setup_file *file = setup->files; file != NULL; file = file->next) {
        if (cli->json) {
            json_string(&cli->writer, string_of(file->name));
        }
        table_string(&table, string_of(file->name));
    }
    cli_rows_end(cli, &table, cli->json || setup->files != NULL);
    report_next_steps(setup);
    if (profile != NULL) {
        cli_note("saved the administrator's profile; to select it: millrace profile use %s", profile);
    }
}

/* For hosts that join an existing cluster. */
static bool check_added_hosts(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const char *model = setup_first_node(setup)->properties[SETUP_NODE];
    const char *voters = setup_property(setup, model, "controller.quorum.voters");

    if (arguments_has(arguments, "name") && !arguments_has(arguments, "dir")) {
        cli_error("these hosts would join the cluster in %s", setup->folder);
        cli_hint("for a second cluster, add --dir FOLDER; to add them to this one, leave out --name");
        return false;
    }
    for (const struct setup_host *host = setup->hosts + setup->old_count; host < setup->hosts + setup->host_count;
         host++) {
        cli_note("adding %s as node %d to the cluster in %s", host->name, host->id, setup->folder);
        if (voters != NULL && strstr(voters, SETUP_TEXT(setup, "@%s:", host->name)) != NULL) {
            cli_note("warning: %s is listed as a controller, but gets only a node; to replace a machine, use its old "
                     "folder in hosts/", host->name);
        }
    }
    if (setup->host_count >= SETUP_CONTROLLERS && voters != NULL && strchr(voters, ',') == NULL) {
        cli_note("warning: the cluster keeps its single controller, and its default.replication.factor and "
                 "min.insync.replicas; for what to change: millrace doctor --production");
    }
    return true;
}

static int run_setup(struct setup *setup, struct buffer *profile)
{
    const char *folder = arguments_value(&setup->cli->arguments, "dir");
    const char *name = arguments_value(&setup->cli->arguments, "name");

    /* Inside a cluster's folder, the default would create a second cluster instead of adding to this one. */
    if (folder == NULL) {
        folder = access("member.conf", F_OK) == 0 && access("hosts/", F_OK) == 0 ? "." : "cluster";
    }
    if (!setup_locate(setup, folder) || !setup_find_hosts(setup)) {
        return EXIT_USAGE;
    }
    if (setup->old_count == 0) {
        name = name != NULL ? name : "prod";
        setup->new_name = name;
        plan_passwords(setup);
    }
    if (setup->old_count > 0 && setup->host_count > setup->old_count && !check_added_hosts(setup)) {
        return EXIT_USAGE;
    }
    /* A host exists once it has properties, so its other files come first. */
    if (!setup_plan_certificates(setup) || !setup_plan_settings(setup) ||
        (setup->old_count == 0 && !plan_clients(setup)) || !setup_plan_scraping(setup) ||
        (name != NULL && !plan_profile(setup, name, profile)) || !setup_write(setup)) {
        return EXIT_FAILED;
    }
    if (profile->size > 0 && !profile_write(name, profile)) {
        cli_hint("%s is complete; for the profile, repeat the command with --name %s", setup->folder, name);
        return EXIT_FAILED;
    }
    report_setup(setup, profile->size > 0 ? name : NULL);
    return EXIT_DONE;
}

int generate_cluster_command(struct cli *cli)
{
    struct setup *setup = memory_alloc_zero(1, sizeof(*setup));
    struct buffer profile = {0};

    setup->cli = cli;
    setup->files_end = &setup->files;
    arena_init(&setup->arena, SIZE_MAX / 2);
    const int code = run_setup(setup, &profile);

    buffer_deinit(&profile);
    arena_deinit(&setup->arena);
    memory_free(setup);
    return code;
}

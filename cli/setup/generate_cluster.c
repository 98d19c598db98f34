/* millrace generate cluster: its options and its report. See setup.h. */
#include "cli/setup/setup.h"
#include "cli/setup/setup_commands.h"
#include "common/base/memory.h"
#include "common/runtime/runtime.h"

#include <unistd.h>

#define PASSWORD_BYTES 24

const struct option generate_cluster_options[] = {
    {"dir", 0, "FOLDER", "the folder of the cluster's files (default cluster)"},
    {"name", 0, "NAME", "the name of a new cluster (default prod), and of the administrator's profile"},
    {"store", 0, "URL", "back up to this object store: s3://BUCKET[/PREFIX] or file:///PATH"},
    {"store-region", 0, "REGION", "the bucket's region"},
    {"store-endpoint", 0, "URL", "the S3 server, if it is not Amazon's"},
    {"store-credentials", 0, "FILE", "the store's keys, in the format of ~/.aws/credentials; every host gets a copy"},
    {"certificates", 0, "FOLDER", "take authority.pem, HOST.pem and HOST.key from here instead of issuing them"},
    {"renew", 0, NULL, "replace the certificates and their keys: of the named hosts, or else of all"},
    {"change-ca", 0, "STEP", "change the CA without an outage, in three runs: trust, issue, finish"},
    {"replace", 0, "HOST", "replace this host and its controller: by the named one, or else under its own name"},
    {"remove", 0, "HOST", "remove this host; its controller moves to a host that has none"},
    {"restore", 0, NULL, "prepare a restore from the store, with a new cluster id: on the named hosts, or else on all"},
    {"registry", 0, NULL, "turn on the schema registry, at port 8081 of every node"},
    {"alertmanager", 0, "HOST:PORT,...", "let Prometheus send its alerts there"},
    {"no-auto-create", 0, NULL, "turn off automatic topic creation, as it is in a new cluster"},
    {"audit-log", 0, NULL, "turn on the audit log of every server, in /var/log/millrace"},
    NO_OPTION,
};
const struct example generate_cluster_examples[] = {
    {"generate cluster m1.example:rack-a m2.example:rack-b m3.example:rack-c", "write the files of three hosts"},
    {"generate cluster m4.example:rack-a", "add a node"},
    {"generate cluster m5.example --replace m2.example", "replace a host, dead or running"},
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

/* The folder holds the CA's key and all passwords. A team that tracks some of its files keeps its own rules. */
static bool plan_gitignore(struct setup *setup)
{
    const char *present = NULL;

    if (!setup_read(setup, ".gitignore", false, &present)) {
        return false;
    }
    if (present == NULL) {
        setup_plan(setup, ".gitignore", "# This folder holds keys and passwords.\n*\n");
    }
    return true;
}

/* Prints the commands among `steps` as JSON strings, or else all lines to standard error. */
static void report_steps(struct cli *cli, const char *steps)
{
    for (const char *line = steps; *line != '\0'; line += strcspn(line, "\n") + 1) {
        const struct string text = {line, strcspn(line, "\n")};

        if (!cli->json) {
            cli_line("  ", text);
        } else if (*line != '#') {
            json_string(&cli->writer, text);
        }
    }
}

static void report_setup(struct setup *setup, const char *steps)
{
    struct cli *cli = setup->cli;
    struct table table;

    cli_rows_begin(cli, "written", "WRITTEN", &table);
    for (const struct setup_file *file = setup->files; file != NULL; file = file->next) {
        if (string_starts_with(string_of(file->name), STRING(SETUP_EARLIER))) {
            continue;
        }
        if (file->text != NULL && cli->json) {
            json_string(&cli->writer, string_of(file->name));
        } else if (file->text != NULL) {
            table_string(&table, string_of(file->name));
        }
    }
    if (cli->json) {
        json_end_array(&cli->writer);
        json_name(&cli->writer, "commands");
        json_begin_array(&cli->writer);
        report_steps(cli, steps);
    }
    cli_rows_end(cli, &table, cli->json || setup->files != NULL);
    if (setup->files == NULL) {
        cli_note("nothing has changed in %s", setup->folder);
    } else if (setup->old_count == 0) {
        cli_note("created %s; keep it, and keep it secret", setup->folder);
    }
    if (setup->old_count == 0 && !arguments_has(&cli->arguments, "store")) {
        cli_note("warning: without --store, nothing is backed up");
    }
    if (setup->profile_is_new) {
        cli_note("saved the administrator's profile; to select it: millrace profile use %s", setup->profile);
    }
    if (setup->undo != NULL) {
        cli_note("if this was a mistake, undo it before you run any other command: sh %s/%s",
                 setup_quote(setup, setup->folder_given), setup->undo);
    }
    if (!cli->json && *steps != '\0') {
        cli_note("next, run these commands:");
        report_steps(cli, steps);
    }
}

/* For hosts that join an existing cluster. */
static bool check_added_hosts(struct setup *setup)
{
    const struct arguments *arguments = &setup->cli->arguments;
    const char *model = setup_model(setup, SETUP_NODE)->before[SETUP_NODE];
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
            cli_note("warning: %s is listed as a controller, but gets only a node; to replace a machine, keep its old "
                     "folder in hosts/, and use --replace", host->name);
        }
    }
    if (setup->host_count >= SETUP_CONTROLLERS && voters != NULL && strchr(voters, ',') == NULL) {
        cli_note("warning: the cluster keeps its single controller; for what to change: "
                 "millrace doctor --production");
    }
    return true;
}

static bool read_ca_step(struct setup *setup, const char *word)
{
    for (enum setup_ca_step step = SETUP_CA_TRUST; step < SETUP_CA_STEPS; step++) {
        setup->ca_step = strcmp(word, SETUP_CA_STEP_NAMES[step]) == 0 ? step : setup->ca_step;
    }
    if (setup->ca_step == SETUP_CA_NONE) {
        cli_error("--change-ca: \"%s\" is not trust, issue or finish", word);
        return false;
    }
    if (setup->cli->arguments.value_count > 0 || arguments_has(&setup->cli->arguments, "renew")) {
        cli_error("--change-ca applies to all hosts: name none, and leave out --renew");
        return false;
    }
    return true;
}

/* The commands of two such changes would depend on each other, so a run makes at most one. */
static bool read_change(struct setup *setup)
{
    static const char *const names[] = {[SETUP_KEEP] = "change-ca", [SETUP_REPLACE] = "replace",
                                        [SETUP_REMOVE] = "remove", [SETUP_RESTORE] = "restore"};
    const struct arguments *arguments = &setup->cli->arguments;
    size_t count = 0;

    for (size_t i = 0; i < arguments->option_count; i++) {
        for (enum setup_change change = SETUP_KEEP; change <= SETUP_RESTORE; change++) {
            if (strcmp(arguments->options[i].option->name, names[change]) == 0) {
                setup->change = change;
                count++;
            }
        }
    }
    if (count > 1) {
        cli_error("give only one --replace, --remove, --restore or --change-ca");
        cli_hint("run the commands that it prints before you begin the next change");
        return false;
    }
    return !arguments_has(arguments, "change-ca") || read_ca_step(setup, arguments_value(arguments, "change-ca"));
}

static int run_setup(struct setup *setup)
{
    const char *folder = arguments_value(&setup->cli->arguments, "dir");
    const char *name = arguments_value(&setup->cli->arguments, "name");

    /* Inside a cluster's folder, the default would create a second cluster instead of adding to this one. */
    if (folder == NULL) {
        folder = access("member.conf", F_OK) == 0 && access("hosts/", F_OK) == 0 ? "." : "cluster";
    }
    if (!read_change(setup) || !setup_locate(setup, folder) || !setup_find_hosts(setup)) {
        return EXIT_USAGE;
    }
    if (setup->old_count == 0) {
        name = name != NULL ? name : "prod";
        setup->new_name = name;
        plan_passwords(setup);
    } else if (setup->change == SETUP_KEEP && setup->host_count > setup->old_count && !check_added_hosts(setup)) {
        return EXIT_USAGE;
    }
    /* A host exists once it has properties, so its other files come first. */
    if (!setup_plan_certificates(setup) || !setup_plan_settings(setup) || !setup_plan_clients(setup, name) ||
        !setup_plan_scraping(setup) || !plan_gitignore(setup)) {
        return EXIT_FAILED;
    }
    const char *steps = setup_next_steps(setup);

    /* These runs cannot be repeated to see their commands again. */
    if (setup->change != SETUP_KEEP) {
        setup_plan(setup, "next-steps.txt", steps);
    }
    if ((setup->change != SETUP_KEEP && setup->files != NULL && !setup_plan_undo(setup)) || !setup_write(setup) ||
        !setup_write_profiles(setup)) {
        return EXIT_FAILED;
    }
    report_setup(setup, steps);
    return EXIT_DONE;
}

int generate_cluster_command(struct cli *cli)
{
    struct setup *setup = memory_alloc_zero(1, sizeof(*setup));

    setup->cli = cli;
    setup->files_end = &setup->files;
    arena_init(&setup->arena, SIZE_MAX / 2);
    const int code = run_setup(setup);

    arena_deinit(&setup->arena);
    memory_free(setup);
    return code;
}

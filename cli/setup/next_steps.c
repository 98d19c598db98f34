/* The commands that remain after the files are written: see setup.h. They need only ssh, tar and systemd, and run in
 * the directory in which this command ran. */
#include "cli/setup/setup.h"
#include "cli/text/text.h"
#include "common/base/assert.h"

#define WAIT "status --wait --timeout 600"
#define STEP(steps, ...) (buffer_append_format(&(steps)->text, __VA_ARGS__), buffer_append(&(steps)->text, "\n", 1))

struct steps {
    struct setup *setup;
    struct buffer text;
    const char *folder;   /* quoted for the shell, like the next two */
    const char *program;
    const char *millrace; /* the program with the options that reach the cluster */
};

typedef bool host_filter(const struct setup_host *host, enum setup_role role);

const char *setup_quote(struct setup *setup, const char *word)
{
    struct buffer text = {0};

    text_append_word(&text, string_of(word));
    return setup_take_text(setup, &text);
}

static bool starts(const struct setup_host *host, enum setup_role role)
{
    return host->properties[role] != NULL && (host->before[role] == NULL || host->emptied);
}

static bool restarts(const struct setup_host *host, enum setup_role role)
{
    return host->restarts[role] && !starts(host, role);
}

/* Each name has a space before it. */
static const char *list_hosts(struct setup *setup, host_filter *fits, enum setup_role role)
{
    struct buffer names = {0};

    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (fits(host, role)) {
            buffer_append_format(&names, " %s", host->name);
        }
    }
    return setup_take_text(setup, &names);
}

/* Whether a planned file's name begins with `start` and does not end with `except`, which may be NULL. */
static bool is_planned(const struct setup *setup, const char *start, const char *except)
{
    for (const struct setup_file *file = setup->files; file != NULL; file = file->next) {
        if (string_starts_with(string_of(file->name), string_of(start)) &&
            (except == NULL || !string_is(string_of(strrchr(file->name, '.')), except))) {
            return true;
        }
    }
    return false;
}

/* If only certificates have changed, the hosts' other files are left alone. The reload makes sure that the servers
 * have the certificates before the next step, which they would otherwise have some seconds later. */
static void copy_files(struct steps *steps)
{
    struct setup *setup = steps->setup;
    const char *hosts = "";
    bool overwrites = false;

    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (host->emptied || setup->ca_step != SETUP_CA_NONE ||
            is_planned(setup, SETUP_TEXT(setup, "hosts/%s/", host->name), NULL)) {
            hosts = SETUP_TEXT(setup, "%s %s", hosts, host->name);
            overwrites = overwrites || !(host->added || host->emptied);
        }
    }
    const bool only_certificates = overwrites && setup->change == SETUP_KEEP && !is_planned(setup, "hosts/", ".pem");

    if (overwrites && !only_certificates) {
        STEP(steps, "# The copy overwrites any edit that was made only on a host.");
    }
    if (*hosts != '\0') {
        STEP(steps,
             "for host in%s; do (cd %s/hosts/$host && tar -cf - --owner=root --group=millrace --mode=640 %s) | "
             "ssh root@$host tar -xf - -C /etc/millrace; done",
             hosts, steps->folder, only_certificates ? "*.pem" : "*");
    }
    if (only_certificates || setup->ca_step != SETUP_CA_NONE) {
        STEP(steps, "for host in%s; do ssh root@$host \"systemctl try-reload-or-restart 'millrace-*'\"; done", hosts);
    }
}

static const char *services(const char *const files[SETUP_ROLES])
{
    return files[SETUP_CONTROLLER] == NULL ? "millrace-node"
           : files[SETUP_NODE] == NULL     ? "millrace-controller"
                                           : "millrace-controller millrace-node";
}

/* For a cluster that runs. */
static void start_joining_servers(struct steps *steps)
{
    const struct setup *setup = steps->setup;

    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        const char *const files[SETUP_ROLES] = {starts(host, SETUP_CONTROLLER) ? "" : NULL,
                                                starts(host, SETUP_NODE) ? "" : NULL};

        if (files[SETUP_CONTROLLER] != NULL || files[SETUP_NODE] != NULL) {
            STEP(steps, "ssh root@%s systemctl enable --now %s", host->name, services(files));
        }
    }
}

/* `options` is empty, or ends with a space. */
static void start_all(struct steps *steps, enum setup_role role, const char *options)
{
    STEP(steps, "for host in%s; do ssh root@$host systemctl enable --now %smillrace-%s; done",
         list_hosts(steps->setup, starts, role), options, SETUP_ROLE_NAMES[role]);
}

/* Without --controllers, a controller that has not caught up could pass. */
static const char *wait_command(struct steps *steps, enum setup_role role)
{
    struct setup *setup = steps->setup;

    return role == SETUP_NODE ? SETUP_TEXT(setup, "%s " WAIT, steps->millrace)
                              : SETUP_TEXT(setup, "%s " WAIT " --controllers %s", steps->millrace,
                                           setup_list_servers(setup, SETUP_CONTROLLER));
}

static void restart_in_turn(struct steps *steps)
{
    for (enum setup_role role = 0; role < SETUP_ROLES; role++) {
        const char *hosts = list_hosts(steps->setup, restarts, role);

        if (*hosts != '\0') {
            STEP(steps, "for host in%s; do ssh root@$host systemctl restart millrace-%s && %s || break; done", hosts,
                 SETUP_ROLE_NAMES[role], wait_command(steps, role));
        }
    }
}

/* `except` may be NULL. */
static void add_voters(struct steps *steps, const struct setup_host *except)
{
    struct setup *setup = steps->setup;

    for (const struct setup_host *host = setup->hosts; host < setup->hosts + setup->host_count; host++) {
        if (starts(host, SETUP_CONTROLLER) && host != except) {
            STEP(steps, "%s quorum add %d", steps->millrace, setup_server_id(setup, host, SETUP_CONTROLLER));
        }
    }
}

/* A dead voter is removed first: with it and the new one, the majority would need every controller that runs. A
 * quorum of one or two can only be changed while all of it runs, and must not shrink first. */
static void exchange_voter(struct steps *steps, const struct setup_host *old)
{
    const bool adds_first = setup_count(steps->setup, SETUP_CONTROLLER) < SETUP_CONTROLLERS;

    if (adds_first) {
        STEP(steps, "# The quorum can change only while the controller of %s runs.", old->name);
        add_voters(steps, NULL);
    }
    STEP(steps, "%s quorum remove %d --yes", steps->millrace, setup_server_id(steps->setup, old, SETUP_CONTROLLER));
    if (!adds_first) {
        add_voters(steps, NULL);
    }
}

static void retire_host(struct steps *steps, const struct setup_host *old)
{
    if (old->before[SETUP_CONTROLLER] != NULL) {
        exchange_voter(steps, old);
    }
    if (old->before[SETUP_NODE] != NULL) {
        STEP(steps, "%s node drain %d", steps->millrace, old->id);
    }
    STEP(steps, "# If %s still runs: ssh root@%s systemctl disable --now %s", old->name, old->name,
         services(old->before));
    if (old->before[SETUP_NODE] != NULL) {
        STEP(steps, "%s node remove %d --yes", steps->millrace, old->id);
    }
}

static void change_host(struct steps *steps)
{
    const struct setup_host *old = steps->setup->subject;

    start_joining_servers(steps);
    if (old->leaves) {
        retire_host(steps, old);
    } else if (old->properties[SETUP_CONTROLLER] != NULL) {
        STEP(steps, "%s", wait_command(steps, SETUP_CONTROLLER));
    }
    restart_in_turn(steps);
    STEP(steps, "%s", wait_command(steps, SETUP_NODE));
}

static void restore_cluster(struct steps *steps)
{
    struct setup *setup = steps->setup;
    const struct setup_host *model = setup_model(setup, SETUP_CONTROLLER);
    const struct setup_host *first = setup->hosts;

    ASSERT(model != NULL && setup_count(setup, SETUP_CONTROLLER) > 0);
    const char *old_id = setup_property(setup, model->before[SETUP_CONTROLLER], "cluster.id");

    while (first->properties[SETUP_CONTROLLER] == NULL) {
        first++;
    }
    STEP(steps, "# Without --yes, the next command only shows what is restored and what is missing.");
    STEP(steps,
         "ssh root@%s runuser -u millrace -- millrace-controller --config /etc/millrace/controller.properties "
         "--restore-from-store%s --nodes %zu --yes",
         first->name, old_id != NULL ? SETUP_TEXT(setup, " %s", setup_quote(setup, old_id)) : "",
         setup_count(setup, SETUP_NODE));
    start_all(steps, SETUP_CONTROLLER, "");
    start_all(steps, SETUP_NODE, "--no-block ");
    STEP(steps, "# The nodes now download the topics. Repeat the next command if it times out.");
    STEP(steps, "%s", wait_command(steps, SETUP_NODE));
    add_voters(steps, first);
    STEP(steps, "# Check configs, users and ACLs, and start the consumers. Then resume retention and compaction:");
    STEP(steps, "%s config unset cluster log.deletion.paused", steps->millrace);
    STEP(steps, "# When the old cluster will never run again, and never in a drill: %s config set cluster "
                "remote.old.cluster.gone=true", steps->millrace);
}

static const char *as_member(struct steps *steps)
{
    return SETUP_TEXT(steps->setup, "%s -X @%s/member.conf", steps->program, steps->folder);
}

static void start_cluster(struct steps *steps)
{
    start_all(steps, SETUP_CONTROLLER, "");
    start_all(steps, SETUP_NODE, "");
    STEP(steps, "%s status --wait --timeout 120", as_member(steps));
    STEP(steps, "%s user create admin --password-file %s/admin.password", as_member(steps), steps->folder);
}

static void announce_ca_step(struct steps *steps)
{
    const char *next = SETUP_TEXT(steps->setup, "%s generate cluster --dir %s --change-ca", steps->program,
                                  steps->folder);

    if (steps->setup->ca_step == SETUP_CA_TRUST) {
        STEP(steps, "# Give %s/authority.pem to every client and mirror. When all of them use it: %s issue",
             steps->folder, next);
    } else if (steps->setup->ca_step == SETUP_CA_ISSUE) {
        STEP(steps, "# If doctor has passed, every server has its new certificate. Then: %s finish", next);
    } else if (steps->setup->ca_step == SETUP_CA_FINISH) {
        STEP(steps, "# Give %s/authority.pem to every client and mirror again, so that they drop the old CA.",
             steps->folder);
    }
}

static void update_cluster(struct steps *steps)
{
    start_joining_servers(steps);
    restart_in_turn(steps);
    if (steps->setup->ca_step == SETUP_CA_ISSUE) {
        STEP(steps, "%s doctor -X ssl.truststore.location=%s/" SETUP_NEW_CA, steps->millrace, steps->folder);
    } else if (steps->text.size > 0) {
        STEP(steps, "%s doctor", steps->millrace);
    }
}

const char *setup_next_steps(struct setup *setup)
{
    struct steps steps = {.setup = setup,
                          .folder = setup_quote(setup, setup->folder_given),
                          .program = setup_quote(setup, setup->cli->program)};

    steps.millrace = setup->profile != NULL ? SETUP_TEXT(setup, "%s --profile %s", steps.program, setup->profile)
                                            : as_member(&steps);
    if (setup->change == SETUP_RESTORE) {
        STEP(&steps, "# On these hosts, no server may run, and /var/lib/millrace must be empty.");
    }
    copy_files(&steps);
    if (setup->old_count == 0) {
        start_cluster(&steps);
    } else if (setup->change == SETUP_RESTORE) {
        restore_cluster(&steps);
    } else if (setup->subject != NULL) {
        change_host(&steps);
    } else {
        update_cluster(&steps);
    }
    if (is_planned(setup, "prometheus/", NULL)) {
        STEP(&steps, "# Give Prometheus the files in %s/prometheus, and %s it.", steps.folder,
             setup->old_count > 0 ? "reload" : "start");
    }
    announce_ca_step(&steps);
    return setup_take_text(setup, &steps.text);
}

/* member.conf and the administrator's profiles: see setup.h. A profile belongs to the folder whose authority.pem it
 * trusts, so a run on a copy of the folder, as in a drill, leaves the original's profiles alone. */
#include "cli/client/profiles.h"
#include "cli/setup/setup.h"

#include <stdlib.h>

#define TRUSTSTORE "ssl.truststore.location"

static const char *authority_path(struct setup *setup)
{
    return SETUP_TEXT(setup, "%s/authority.pem", setup->folder);
}

/* Appends a user's client properties. A profile has its own key for the servers. */
static bool append_client(struct setup *setup, const char *user, const char *servers_key, struct buffer *out)
{
    const char *password = NULL;

    if (!setup_read(setup, SETUP_TEXT(setup, "%s.password", user), true, &password)) {
        return false;
    }
    profile_append_property(out, servers_key, setup_list_servers(setup, SETUP_NODE));
    profile_append_property(out, "security.protocol", "SASL_SSL");
    profile_append_property(out, TRUSTSTORE, authority_path(setup));
    profile_append_property(out, "sasl.mechanism", "SCRAM-SHA-512");
    profile_append_property(out, "sasl.username", user);
    profile_append_property(out, "sasl.password", SETUP_TEXT(setup, "%.*s", (int)strcspn(password, "\r\n"), password));
    return true;
}

static bool plan_member(struct setup *setup)
{
    struct buffer created = {0};
    const char *text = NULL;

    if (setup->old_count == 0) {
        if (!append_client(setup, "member", "bootstrap.servers", &created)) {
            return false;
        }
        setup_plan(setup, "member.conf", setup_take_text(setup, &created));
        return true;
    }
    if (!setup_read(setup, "member.conf", false, &text)) {
        return false;
    }
    if (text != NULL && setup->change != SETUP_KEEP) {
        setup_update_list(setup, &text, "bootstrap.servers", SETUP_NODE);
        if (setup->change == SETUP_RESTORE) { /* the folder may come from a backup, and have a new path */
            setup_set_property(setup, &text, TRUSTSTORE, authority_path(setup));
        }
        setup_plan(setup, "member.conf", text);
    }
    return true;
}

static void plan_profile(struct setup *setup, const char *name, const char *text)
{
    struct setup_file *profile = arena_need(&setup->arena, 1, sizeof(*profile));

    *profile = (struct setup_file){.name = name, .text = text, .next = setup->profiles};
    setup->profiles = profile;
}

static bool is_of_folder(struct setup *setup, const char *profile)
{
    return string_is(string_of(setup_property(setup, profile, TRUSTSTORE)), authority_path(setup));
}

/* Whether the profile has the password of this folder's administrator, which tells clusters apart. */
static bool is_administrator(struct setup *setup, const char *profile, const char *password)
{
    return password != NULL && string_equal(string_of(setup_property(setup, profile, "sasl.password")),
                                            (struct string){password, strcspn(password, "\r\n")});
}

/* A new profile names no cluster.id, which a restore changes. */
static bool plan_named_profile(struct setup *setup, const char *name)
{
    char path[PROFILE_PATH_MAX];
    struct buffer text = {0};
    const char *present = NULL;
    const char *password = NULL;

    if (!profile_path(name, path) || !setup_read_path(setup, path, false, &present) ||
        !setup_read(setup, "admin.password", true, &password)) {
        return false;
    }
    if (present == NULL) {
        profile_append_property(&text, PROFILE_KNOWN_CONTROLLERS, setup_list_servers(setup, SETUP_CONTROLLER));
        setup->profile_is_new = append_client(setup, "admin", "bootstrap", &text);
        setup->profile = name;
        plan_profile(setup, name, setup_take_text(setup, &text));
        return setup->profile_is_new;
    }
    if (!is_administrator(setup, present, password) || (setup->change != SETUP_KEEP && !is_of_folder(setup, present))) {
        cli_error("the profile %s already exists", name);
        cli_hint("choose another name with --name NAME, or remove it: millrace profile rm %s", name);
        return false;
    }
    setup->profile = name;
    return true;
}

/* Skips a profile that cannot be read, which is probably another cluster's. `password` may be NULL. */
static void update_profile(struct setup *setup, const char *name, const char *password)
{
    char path[PROFILE_PATH_MAX];
    struct buffer contents = {0};
    const bool read = profile_path(name, path) && property_file_read(path, &contents) == 0;
    const char *before = setup_take_text(setup, &contents);
    const char *text = before;

    if (!read || !is_of_folder(setup, text)) {
        return;
    }
    if (setup->profile == NULL && is_administrator(setup, text, password)) {
        setup->profile = name;
    }
    setup_update_list(setup, &text, "bootstrap", SETUP_NODE);
    setup_update_list(setup, &text, "controllers", SETUP_CONTROLLER);
    setup_update_list(setup, &text, PROFILE_KNOWN_CONTROLLERS, SETUP_CONTROLLER);
    if (setup->change == SETUP_RESTORE && setup_property(setup, text, "cluster.id") != NULL) {
        setup_set_property(setup, &text, "cluster.id", NULL);
    }
    if (strcmp(text, before) != 0) {
        plan_profile(setup, name, text);
    }
}

bool setup_plan_clients(struct setup *setup, const char *name)
{
    const char *home = getenv("HOME");
    const char *password = NULL;
    struct buffer names = {0};

    if (!plan_member(setup) || (name != NULL && !plan_named_profile(setup, name)) ||
        !setup_read(setup, "admin.password", false, &password)) {
        return false;
    }
    if (setup->old_count > 0 && home != NULL && *home != '\0' && profile_read_names(&names)) {
        for (size_t at = 0; at < names.size; at += PROFILE_NAME_SIZE) {
            update_profile(setup, SETUP_TEXT(setup, "%s", (const char *)names.data + at), password);
        }
    }
    buffer_deinit(&names);
    return true;
}

bool setup_write_profiles(struct setup *setup)
{
    for (const struct setup_file *profile = setup->profiles; profile != NULL; profile = profile->next) {
        struct buffer text = {0};

        buffer_append(&text, profile->text, strlen(profile->text));
        const bool done = profile_write(profile->name, &text);

        buffer_deinit(&text);
        if (!done) {
            cli_hint("%s is complete; for a new profile: millrace generate cluster --name NAME", setup->folder);
            return false;
        }
        if (!setup->profile_is_new || profile->name != setup->profile) {
            cli_note("updated the profile %s", profile->name);
        }
    }
    return true;
}

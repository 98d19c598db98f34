/* millrace mirror grant: prepares this cluster as a source. It creates a user with the rights that a link needs, and
 * prints the link file, which names no other file and so can be copied to any node. */
#include "cli/access/acl_requests.h"
#include "cli/client/cluster.h"
#include "cli/client/profiles.h"
#include "cli/cluster/users.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/text/text_file.h"
#include "common/client/security.h"
#include "common/wire/error.h"
#include "wire/describe_acls.h"

#define LINK_BOOTSTRAP_MAX 8

static bool append_link_servers(struct server *node, struct buffer *file)
{
    struct reply reply;
    const struct describe_cluster_response *cluster = cluster_nodes_or_complain(node, "list the nodes", &reply);

    buffer_append_format(file, "bootstrap.servers=");
    for (int32_t i = 0; cluster != NULL && i < cluster->brokers_count && i < LINK_BOOTSTRAP_MAX; i++) {
        const struct string host = cluster->brokers[i].host;
        const bool ipv6 = memchr(host.data, ':', host.size) != NULL;

        buffer_append_format(file, "%s%s%.*s%s:%d", i > 0 ? "," : "", ipv6 ? "[" : "", STRING_ARGS(host),
                             ipv6 ? "]" : "", cluster->brokers[i].port);
    }
    buffer_append(file, "\n", 1);
    reply_deinit(&reply);
    return cluster != NULL;
}

static const char *either_property(const struct cli *cli, const char *java, const char *librdkafka)
{
    const char *value = property_options_get(&cli->given, java);

    return value != NULL ? value : property_options_get(&cli->given, librdkafka);
}

/* The certificates that this command trusts. Without any, the link trusts those of its nodes' systems. */
static bool append_link_authorities(const struct cli *cli, struct buffer *file)
{
    const char *text = either_property(cli, "ssl.truststore.certificates", "ssl.ca.pem");
    const char *path = text == NULL ? either_property(cli, "ssl.truststore.location", "ssl.ca.location") : NULL;
    struct buffer contents = {0};
    const int error = path != NULL ? text_file_read(path, &contents) : 0;

    if (path != NULL) {
        buffer_append(&contents, "", 1);
        text = (const char *)contents.data;
    }
    const bool usable = text == NULL || (error == 0 && strstr(text, "-----BEGIN CERTIFICATE-----") != NULL &&
                                         strstr(text, "PRIVATE KEY-----") == NULL);

    if (error != 0) {
        cli_error("cannot write the link file: cannot read %s: %s", path, text_file_error(error));
    } else if (!usable) {
        cli_error("cannot write the link file: the truststore is not a PEM file with only certificates");
        cli_hint("give the CA's certificate: -X ssl.truststore.location=FILE");
    } else if (text != NULL) {
        profile_append_property(file, "ssl.truststore.certificates", text);
    }
    buffer_deinit(&contents);
    return usable;
}

static bool cluster_has_no_authorizer(struct server *node)
{
    const struct describe_acls_request request = {.resource_type_filter = ACL_CLUSTER,
                                                  .pattern_type_filter = ACL_PATTERN_ANY,
                                                  .operation = ACL_OPERATION_ANY,
                                                  .permission_type = ACL_PERMISSION_ANY};
    struct reply reply;
    const struct describe_acls_response *body = server_query(node, API_DESCRIBE_ACLS, &request, &reply);
    const bool disabled = body != NULL && body->error_code == ERROR_SECURITY_DISABLED;

    reply_deinit(&reply);
    return disabled;
}

/* Reads allow.everyone.if.no.acl.found of a cluster that has an authorizer. False after an error line. */
static bool read_allow_if_no_acl(struct server *node, bool *allow)
{
    struct describe_cluster_request request;
    struct reply reply;

    describe_cluster_request_init(&request);
    request.include_self = true;
    const struct describe_cluster_response *body = server_query(node, API_DESCRIBE_CLUSTER, &request, &reply);
    const bool known = body != NULL && body->self_count > 0 && body->self->super_users.data != NULL;

    *allow = known && body->self->allow_if_no_acl;
    reply_deinit(&reply);
    if (!known) {
        cli_error("cannot tell whether allow.everyone.if.no.acl.found is set, with which the link's ACLs would lock "
                  "other users out");
        cli_hint("this needs a Millrace cluster, and DescribeConfigs on it; otherwise create the user and its ACLs "
                 "yourself");
    }
    return known;
}

static bool grant_link_rights(struct server *admin, const char *user)
{
    static const struct {
        enum acl_resource_type type;
        enum acl_operation operation;
    } RIGHTS[] = {{ACL_TOPIC, ACL_READ},       {ACL_TOPIC, ACL_DESCRIBE_CONFIGS},
                  {ACL_GROUP, ACL_DESCRIBE},   {ACL_GROUP, ACL_DESCRIBE_CONFIGS},
                  {ACL_CLUSTER, ACL_DESCRIBE}, {ACL_CLUSTER, ACL_DESCRIBE_CONFIGS}};
    struct acl_list list;

    acl_list_init(&list);
    for (size_t i = 0; i < ARRAY_COUNT(RIGHTS); i++) {
        acl_list_add(&list, &(struct acl){.name = RIGHTS[i].type == ACL_CLUSTER ? ACL_CLUSTER_NAME : ACL_WILDCARD,
                                          .principal = arena_format(&list.arena, "User:%s", user),
                                          .host = ACL_WILDCARD,
                                          .resource_type = (int8_t)RIGHTS[i].type,
                                          .pattern_type = ACL_LITERAL,
                                          .operation = (int8_t)RIGHTS[i].operation,
                                          .permission = ACL_ALLOW});
    }
    const bool done = acls_create(admin, "grant the link's rights", acl_list_array(&list));

    if (done) {
        acls_settle(admin->session, &list.items[list.count - 1], true);
    }
    acl_list_deinit(&list);
    return done;
}

static bool append_link_user(struct cli *cli, struct server *node, struct buffer *file)
{
    const char *user = cli->arguments.values[0];
    const struct sasl_identity *own = cli->session->identity;
    const bool restricted = !cluster_has_no_authorizer(node);
    struct server *admin = cli_admin(cli);
    char password[USER_PASSWORD_SIZE];
    bool allow_if_no_acl = false;

    if (admin == NULL || (restricted && !read_allow_if_no_acl(node, &allow_if_no_acl))) {
        return false;
    }
    if (strcmp(user, "*") == 0 || strcmp(user, "ANONYMOUS") == 0 || string_is(own->name, user)) {
        cli_error("the link needs a user of its own, not %s", user);
        return false;
    }
    if (user_has_password(admin, user) && !arguments_has(&cli->arguments, "force")) {
        cli_error("user %s already exists", user);
        cli_hint("choose another name, or replace its password with --force; links that use it then need the new file");
        return false;
    }
    /* The rights come last, because waiting for them on all nodes then waits for the password too. */
    if (!user_set_random_password(admin, user, password) ||
        (restricted && !allow_if_no_acl && !grant_link_rights(admin, user))) {
        return false;
    }
    profile_append_property(file, "sasl.mechanism",
                            own->mechanism == SASL_SCRAM_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512");
    profile_append_property(file, "sasl.username", user);
    profile_append_property(file, "sasl.password", password);
    if (allow_if_no_acl) {
        cli_note("warning: user %s got no ACLs, because with allow.everyone.if.no.acl.found they would lock other "
                 "users out; wherever ACLs apply, now or later, allow it Read and DescribeConfigs on topics, and "
                 "Describe and DescribeConfigs on groups and the cluster, or the link misses them", user);
    } else {
        cli_note("user %s may now read all topics, and describe the groups and the cluster", user);
    }
    return true;
}

static bool compose_link_file(struct cli *cli, struct buffer *file)
{
    struct server *node = cli_node(cli);

    if (node == NULL || !append_link_servers(node, file)) {
        return false;
    }
    const bool tls = cli->session->tls != NULL;
    const bool sasl = cli->session->identity != NULL;

    if (tls && !sasl) {
        cli_error("this listener takes no passwords, so no user can be created for the link");
        cli_hint("use a listener with SASL, or write the link file with a client certificate of its own");
        return false;
    }
    if (!sasl) {
        cli_note("this listener needs no login, so no user was created");
        return true;
    }
    profile_append_property(file, "security.protocol", tls ? "SASL_SSL" : "SASL_PLAINTEXT");
    return (!tls || append_link_authorities(cli, file)) && append_link_user(cli, node, file);
}

int mirror_grant_command(struct cli *cli)
{
    struct buffer file = {0};
    bool done = compose_link_file(cli, &file);

    if (done && cli->json) {
        json_member_string(cli_json_begin(cli), "link_file", (struct string){(const char *)file.data, file.size});
        cli_json_end(cli);
    } else if (done) {
        done = cli_print(buffer_bytes(&file));
    }
    buffer_deinit(&file);
    return done ? EXIT_DONE : EXIT_FAILED;
}

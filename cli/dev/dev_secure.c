/* See dev_secure.h. */
#include "cli/dev/dev_secure.h"

#include "cli/client/cli.h"
#include "cli/dev/dev_files.h"
#include "common/tls/authority.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define FILE_PATH_MAX (DEV_PATH_MAX + 64)
#define YEAR_S (INT64_C(365) * 86400)

static const char *const files[] = {"authority.pem", "authority.key", "server.pem"};

static bool write_file(const struct dev_cluster *cluster, const char *name, const struct buffer *first,
                       const struct buffer *second)
{
    char path[FILE_PATH_MAX];
    struct buffer text;
    bool ok;

    buffer_init(&text);
    buffer_append(&text, first->data, first->size);
    if (second != NULL) {
        buffer_append(&text, second->data, second->size);
    }
    snprintf(path, sizeof(path), "%s/tls/%s", cluster->directory, name);
    ok = dev_write_text(path, &text, true);
    buffer_deinit(&text);
    return ok;
}

/* A certificate by the cluster's authority, and its key, in one file. */
static bool issue(const struct dev_cluster *cluster, const struct authority_pair *authority,
                  const struct certificate_request *request, const char *name)
{
    struct authority_pair pair;
    bool ok;

    authority_pair_init(&pair);
    ok = authority_issue(authority, request, &pair);
    if (!ok) {
        cli_error("OpenSSL cannot create a certificate for %s", request->name);
    }
    ok = ok && write_file(cluster, name, &pair.key, &pair.certificate);
    authority_pair_deinit(&pair);
    return ok;
}

bool dev_secure_make(const struct dev_cluster *cluster)
{
    static const char *const hosts[] = {DEV_HOST, "::1", "localhost", NULL};
    const int64_t now_s = (int64_t)time(NULL);
    struct certificate_request request = {
        .name = "Millrace local cluster", .from_s = now_s - 86400, .until_s = now_s + 10 * YEAR_S};
    struct authority_pair authority;
    char path[FILE_PATH_MAX];
    struct buffer lines;
    bool ok;

    snprintf(path, sizeof(path), "%s/tls", cluster->directory);
    if (!dev_make_directory(path)) {
        return false;
    }
    authority_pair_init(&authority);
    ok = authority_issue(NULL, &request, &authority) &&
         write_file(cluster, "authority.pem", &authority.certificate, NULL) &&
         write_file(cluster, "authority.key", &authority.key, NULL);
    request.name = "server";
    request.hosts = hosts;
    ok = ok && issue(cluster, &authority, &request, "server.pem");
    authority_pair_deinit(&authority);
    buffer_init(&lines);
    buffer_append_format(&lines, "# Written by millrace dev up.\nbootstrap.servers=");
    dev_cluster_addresses(cluster, DEV_NODE, &lines);
    buffer_append_format(&lines, "\n");
    dev_secure_client_lines(cluster, &lines);
    snprintf(path, sizeof(path), "%s/client.properties", cluster->directory);
    ok = ok && dev_write_text(path, &lines, true);
    buffer_deinit(&lines);
    return ok;
}

void dev_secure_remove(const struct dev_cluster *cluster)
{
    char path[FILE_PATH_MAX];

    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        snprintf(path, sizeof(path), "%s/tls/%s", cluster->directory, files[i]);
        (void)unlink(path);
    }
    snprintf(path, sizeof(path), "%s/tls", cluster->directory);
    (void)rmdir(path);
    snprintf(path, sizeof(path), "%s/client.properties", cluster->directory);
    (void)unlink(path);
}

#define LOGIN "org.apache.kafka.common.security."
#define ADMINISTRATOR "User:client"

void dev_secure_member_lines(const struct dev_cluster *cluster, struct string extra, struct buffer *out)
{
    if (properties_find(extra, "sasl.enabled.mechanisms").data == NULL) {
        buffer_append_format(out, "sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN\n");
    }
    /* Other accounts of the machine can reach loopback. */
    if (properties_find(extra, "http.authentication").data == NULL) {
        buffer_append_format(out, "http.authentication=basic\n");
    }
    buffer_append_format(out,
                         "listener.security.protocol.map=CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL\n"
                         "ssl.keystore.location=%s/tls/server.pem\nssl.truststore.location=%s/tls/authority.pem\n"
                         "sasl.jaas.config=" LOGIN "scram.ScramLoginModule required username=\"member\" "
                         "password=\"%s\";\n"
                         "plain.sasl.jaas.config=" LOGIN "plain.PlainLoginModule required username=\"member\" "
                         "password=\"%s\" user_client=\"%s\";\n",
                         cluster->directory, cluster->directory, cluster->member_password, cluster->member_password,
                         cluster->client_password);
}

void dev_secure_access_lines(struct string extra, struct buffer *out)
{
    const struct string authorizer = properties_find(extra, "authorizer.class.name");
    const struct string others = properties_find(extra, "super.users");
    const bool enabled = authorizer.data == NULL || authorizer.size > 0;
    /* Where the administrator goes: behind the last of the others. */
    const size_t split = enabled && others.data != NULL ? (size_t)(others.data - extra.data) + others.size : extra.size;

    if (authorizer.data == NULL) {
        buffer_append_format(out, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n");
    }
    if (enabled && others.data == NULL) {
        buffer_append_format(out, "super.users=" ADMINISTRATOR "\n");
    }
    if (extra.size > 0) {
        buffer_append(out, extra.data, split);
        if (enabled && others.data != NULL) {
            buffer_append_format(out, "%s" ADMINISTRATOR, others.size > 0 ? ";" : "");
        }
        buffer_append(out, extra.data + split, extra.size - split);
    }
}

void dev_secure_client_lines(const struct dev_cluster *cluster, struct buffer *out)
{
    buffer_append_format(out,
                         "security.protocol=SASL_SSL\n"
                         "ssl.truststore.type=PEM\nssl.truststore.location=%s/tls/authority.pem\n"
                         "sasl.mechanism=PLAIN\n"
                         "sasl.jaas.config=" LOGIN "plain.PlainLoginModule required username=\"client\" "
                         "password=\"%s\";\n",
                         cluster->directory, cluster->client_password);
}

void dev_secure_use(struct cli *cli, const struct dev_cluster *cluster)
{
    static const char *const names[] = {"security.protocol", "ssl.truststore.location", "sasl.mechanism",
                                        "sasl.jaas.config"};
    struct buffer lines;

    if (!cluster->secure) {
        return;
    }
    buffer_init(&lines);
    dev_secure_client_lines(cluster, &lines);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        property_options_add_weak(&cli->given, string_of(names[i]),
                                  properties_find((struct string){(const char *)lines.data, lines.size}, names[i]),
                                  "the local cluster");
    }
    buffer_deinit(&lines);
}

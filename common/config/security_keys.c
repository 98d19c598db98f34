/* The keys that secure connections. Names are Kafka's. Most can be given for one listener. */
#include "common/config/server_config.h"

#define LISTENER CONFIG_FLAG_LISTENER
#define ANY_CASE CONFIG_FLAG_ANY_CASE

static const char *const store_types[] = {"PEM", "PKCS12", "JKS", NULL};
static const char *const client_auths[] = {"none", "requested", "required", NULL};
static const char *const protocols[] = {"TLSv1.2", "TLSv1.3", "TLSv1.1", "TLSv1", NULL};
static const char *const identifications[] = {"https", "", NULL};

static const char *const mechanisms[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", NULL};
static const char *const offered[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", NULL};

static const char *const authorizers[] = {"org.apache.kafka.metadata.authorizer.StandardAuthorizer", "", NULL};

static const struct config_definition rows[] = {
    /* Kafka's default is JKS. A file that relies on it works, because the contents decide. */
    CONFIG_WORD("ssl.keystore.type", LISTENER | ANY_CASE, "PEM", store_types,
                "Format of the keystore. Optional: the format is detected from the file's contents."),
    CONFIG_TEXT("ssl.keystore.location", LISTENER, NULL, NULL,
                "Keystore file with the server's private key and certificate chain."),
    CONFIG_PASSWORD("ssl.keystore.password", LISTENER, "Password of a PKCS12 or JKS keystore."),
    CONFIG_TEXT("ssl.keystore.certificate.chain", LISTENER, NULL, NULL,
                "Certificate chain in PEM format, instead of a keystore file. Requires ssl.keystore.key."),
    CONFIG_PASSWORD("ssl.keystore.key", LISTENER, "Private key in PEM format, instead of a keystore file."),
    CONFIG_PASSWORD("ssl.key.password", LISTENER,
                    "Password of the private key, if it differs from ssl.keystore.password."),
    CONFIG_WORD("ssl.truststore.type", LISTENER | ANY_CASE, "PEM", store_types,
                "Format of the truststore. Optional: the format is detected from the file's contents."),
    CONFIG_PASSWORD("ssl.truststore.password", LISTENER,
                    "Password of a PKCS12 or JKS truststore. Without it, a JKS truststore is read with no integrity "
                    "check."),
    CONFIG_TEXT("ssl.truststore.location", LISTENER, NULL, NULL,
                "Truststore file with the trusted CA certificates. If not set, the system's CA certificates are used."),
    CONFIG_TEXT("ssl.truststore.certificates", LISTENER, NULL, NULL,
                "Trusted CA certificates in PEM format, instead of a truststore file."),
    CONFIG_WORD("ssl.client.auth", LISTENER | ANY_CASE, "none", client_auths,
                "Whether clients must present a certificate: required, requested (optional) or none. Applies to a "
                "SASL_SSL listener only if it is set with that listener's prefix, and to the schema registry only with "
                "listener.name.http."),
    CONFIG_TEXT("ssl.principal.mapping.rules", LISTENER, "DEFAULT", NULL,
                "Rules that map a client certificate's subject to its principal, separated by commas: "
                "RULE:pattern/replacement/ or DEFAULT. A certificate that no rule matches is refused."),
    CONFIG_LIST("ssl.enabled.protocols", LISTENER | ANY_CASE, "TLSv1.2,TLSv1.3", protocols, NULL,
                "Enabled TLS versions. TLSv1.1 and TLSv1 may be listed but are never negotiated."),
    CONFIG_LIST("ssl.cipher.suites", LISTENER, NULL, NULL, NULL,
                "Enabled cipher suites, by IANA name (TLS_AES_256_GCM_SHA384) or OpenSSL name. A TLS version with no "
                "suite in the list is disabled. If not set, OpenSSL's strong suites are used."),
    CONFIG_BOOLEAN("ssl.kernel.enable", LISTENER | CONFIG_FLAG_OWN, "true",
                   "Use kernel TLS where it is available, so that records are sent with sendfile."),
    CONFIG_WORD("ssl.endpoint.identification.algorithm", LISTENER | ANY_CASE, "https", identifications,
                "With https, the certificate of another server must match its host name. An empty value disables host "
                "name verification."),

    /* Kafka's default is GSSAPI, which is not here. */
    CONFIG_LIST("sasl.enabled.mechanisms", LISTENER | ANY_CASE, "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN", offered, NULL,
                "SASL mechanisms offered to clients. Without TLS, PLAIN is offered only if this key is set and lists "
                "it."),
    CONFIG_PASSWORD("sasl.jaas.config", LISTENER,
                    "Credentials with which this server authenticates to other cluster members, and which it accepts "
                    "from them, in JAAS syntax: org.apache.kafka.common.security.scram.ScramLoginModule required "
                    "username=\"...\" password=\"...\";"),
    CONFIG_PASSWORD("plain.sasl.jaas.config", LISTENER,
                    "Overrides sasl.jaas.config for PLAIN. Each user_NAME=\"PASSWORD\" option defines an additional "
                    "PLAIN user."),
    CONFIG_PASSWORD("scram-sha-256.sasl.jaas.config", LISTENER, "Overrides sasl.jaas.config for SCRAM-SHA-256."),
    CONFIG_PASSWORD("scram-sha-512.sasl.jaas.config", LISTENER, "Overrides sasl.jaas.config for SCRAM-SHA-512."),
    CONFIG_PASSWORD("sasl.member.alternate.password", LISTENER | CONFIG_FLAG_OWN,
                    "A second password that this server accepts for the user of sasl.jaas.config, while the members' "
                    "password is being changed."),
    CONFIG_WORD("sasl.mechanism.inter.broker.protocol", ANY_CASE, "SCRAM-SHA-512", mechanisms,
                "SASL mechanism with which storage nodes authenticate to each other."),
    CONFIG_WORD("sasl.mechanism.controller.protocol", ANY_CASE, "SCRAM-SHA-512", mechanisms,
                "SASL mechanism with which nodes and controllers authenticate to controllers."),
    CONFIG_INT32("sasl.server.max.receive.size", CONFIG_UNIT_BYTES, CONFIG_FLAG_NONE, "524288", 1024, 1073741824,
                 "Maximum size of a request from a client that has not yet authenticated."),
    CONFIG_INT64("connections.max.reauth.ms", CONFIG_UNIT_MS, LISTENER, "0", 0, INT64_MAX / 1000000,
                 "Time after which a client must re-authenticate or be disconnected; 0 means never."),
    CONFIG_INT32("connection.failed.authentication.delay.ms", CONFIG_UNIT_MS, CONFIG_FLAG_NONE, "100", 0, 60000,
                 "Delay before the response to a failed authentication."),
    CONFIG_LIST("config.providers", CONFIG_FLAG_NONE, NULL, NULL, NULL,
                "Optional: placeholders with the providers env, file and directory are always filled in. "
                "config.providers.NAME.class gives one of them another name."),
    CONFIG_TEXT("cluster.members", CONFIG_FLAG_OWN, NULL, NULL,
                "Principals that count as cluster members in addition to the user of sasl.jaas.config, as "
                "User:NAME;User:SUBJECT. Use the same list on every server."),
    CONFIG_TEXT("super.users", CONFIG_FLAG_NONE, NULL, NULL,
                "Principals to which no ACL applies, as User:NAME;User:SUBJECT. Without an authorizer they also count "
                "as cluster members. Use the same list on every server."),
    CONFIG_WORD("authorizer.class.name", CONFIG_FLAG_NONE, "", authorizers,
                "Kafka's standard authorizer turns ACLs on. Without it every client may do everything."),
    CONFIG_BOOLEAN("allow.everyone.if.no.acl.found", CONFIG_FLAG_NONE, "false",
                   "Allow every operation on a resource that no ACL covers. Otherwise only super users may use it."),
};

const struct config_table server_security_keys = {rows, ARRAY_COUNT(rows)};

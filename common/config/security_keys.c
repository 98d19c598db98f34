/* The keys that secure connections. Names are Kafka's. Most can be given for one listener. */
#include "common/config/server_config.h"

#define LISTENER CONFIG_FLAG_LISTENER
#define ANY_CASE CONFIG_FLAG_ANY_CASE

static const char *const store_types[] = {"PEM", "PKCS12", "JKS", NULL};
static const char *const client_auths[] = {"none", "requested", "required", NULL};
static const char *const protocols[] = {"TLSv1.2", "TLSv1.3", "TLSv1.1", "TLSv1", NULL};
static const char *const identifications[] = {"https", "", NULL};

static const char *const mechanisms[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", NULL};

static const struct config_definition rows[] = {
    /* Kafka's default is JKS. A file that relies on it works, because the contents decide. */
    CONFIG_WORD("ssl.keystore.type", LISTENER | ANY_CASE, "PEM", store_types,
                "The format of the keystore. It need not be given: the file's contents decide."),
    CONFIG_TEXT("ssl.keystore.location", LISTENER, NULL, NULL,
                "A file with the server's private key, its certificate and those that link it to an authority."),
    CONFIG_PASSWORD("ssl.keystore.password", LISTENER, "The password of a PKCS12 or JKS keystore."),
    CONFIG_TEXT("ssl.keystore.certificate.chain", LISTENER, NULL, NULL,
                "The certificates themselves, instead of a file; with ssl.keystore.key."),
    CONFIG_PASSWORD("ssl.keystore.key", LISTENER, "The private key itself, instead of a file."),
    CONFIG_PASSWORD("ssl.key.password", LISTENER,
                    "What the private key is encrypted with, if that is not ssl.keystore.password."),
    CONFIG_WORD("ssl.truststore.type", LISTENER | ANY_CASE, "PEM", store_types,
                "The format of the truststore. It need not be given: the file's contents decide."),
    CONFIG_PASSWORD("ssl.truststore.password", LISTENER,
                    "The password of a PKCS12 or JKS truststore. JKS opens without it, with no integrity check."),
    CONFIG_TEXT("ssl.truststore.location", LISTENER, NULL, NULL,
                "A file with the certificates of the authorities that others are trusted by; if not given, those that "
                "the system trusts."),
    CONFIG_TEXT("ssl.truststore.certificates", LISTENER, NULL, NULL,
                "The authorities' certificates themselves, instead of a file."),
    CONFIG_WORD("ssl.client.auth", LISTENER | ANY_CASE, "none", client_auths,
                "Whether clients have to show a certificate: required, requested (they may do without) or none. It "
                "applies to a SASL_SSL listener only if it is given for that listener."),
    CONFIG_LIST("ssl.enabled.protocols", LISTENER | ANY_CASE, "TLSv1.2,TLSv1.3", protocols, NULL,
                "Versions of TLS. TLSv1.1 and TLSv1 may be listed, but are never spoken."),
    CONFIG_LIST("ssl.cipher.suites", LISTENER, NULL, NULL, NULL,
                "Cipher suites by their names in the standard (TLS_AES_256_GCM_SHA384) or OpenSSL's; a version of TLS "
                "without a suite in the list is not spoken. If not given, the good ones of OpenSSL."),
    CONFIG_BOOLEAN("ssl.kernel.enable", LISTENER | CONFIG_FLAG_OWN, "true",
                   "Let the kernel encrypt where it can (kernel TLS), so that records leave by sendfile."),
    CONFIG_WORD("ssl.endpoint.identification.algorithm", LISTENER | ANY_CASE, "https", identifications,
                "https: another server's certificate must be for the host that was connected to; empty: for any."),

    /* Kafka's default is GSSAPI, which is not here. */
    CONFIG_LIST("sasl.enabled.mechanisms", LISTENER | ANY_CASE, "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN", mechanisms, NULL,
                "How clients may sign in at listeners with SASL. Without TLS PLAIN is offered only if it is "
                "given here."),
    CONFIG_PASSWORD("sasl.jaas.config", LISTENER,
                    "As whom this server signs in to others of the cluster, and lets them in, in Kafka's form: "
                    "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"...\" "
                    "password=\"...\";"),
    CONFIG_PASSWORD("plain.sasl.jaas.config", LISTENER,
                    "The same for PLAIN alone; its user_NAME=\"PASSWORD\" are further users who may sign in by it."),
    CONFIG_PASSWORD("scram-sha-256.sasl.jaas.config", LISTENER, "The same for SCRAM-SHA-256 alone."),
    CONFIG_PASSWORD("scram-sha-512.sasl.jaas.config", LISTENER, "The same for SCRAM-SHA-512 alone."),
    CONFIG_WORD("sasl.mechanism.inter.broker.protocol", ANY_CASE, "SCRAM-SHA-512", mechanisms,
                "How storage nodes sign in to each other."),
    CONFIG_WORD("sasl.mechanism.controller.protocol", ANY_CASE, "SCRAM-SHA-512", mechanisms,
                "How nodes and controllers sign in to controllers."),
    CONFIG_INT32("sasl.server.max.receive.size", CONFIG_UNIT_BYTES, CONFIG_FLAG_NONE, "524288", 1024, 1073741824,
                 "The largest request of a client that has not signed in."),
    CONFIG_INT64("connections.max.reauth.ms", CONFIG_UNIT_MS, LISTENER, "0", 0, INT64_MAX / 1000000,
                 "Clients have to sign in again after this time, or are disconnected; 0: never."),
    CONFIG_INT32("connection.failed.authentication.delay.ms", CONFIG_UNIT_MS, CONFIG_FLAG_NONE, "100", 0, 60000,
                 "How long the answer to a wrong password is held back."),
    CONFIG_TEXT("super.users", CONFIG_FLAG_NONE, NULL, NULL,
                "The members of the cluster besides the user of sasl.jaas.config, as User:NAME;User:SUBJECT. Give "
                "every server the same list."),
};

const struct config_table server_security_keys = {rows, ARRAY_COUNT(rows)};

/* See peer_endpoint.h. */
#include "storage-node/peer/peer_endpoint.h"

#include "common/env/security.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"

static const struct endpoint_image *broker_endpoint(const struct broker_image *broker, struct string name)
{
    for (int32_t i = 0; i < broker->endpoint_count; i++) {
        if (string_equal(broker->endpoints[i].name, name)) {
            return &broker->endpoints[i];
        }
    }
    return NULL;
}

const struct endpoint_image *peer_endpoint_of(const struct broker_image *own, const struct broker_image *broker,
                                              struct string listener)
{
    const struct endpoint_image *endpoint = NULL;

    if (listener.size > 0) {
        return broker_endpoint(broker, listener);
    }
    /* Kafka's default for security.inter.broker.protocol. */
    if (own != NULL && broker_endpoint(own, STRING("PLAINTEXT")) != NULL) {
        endpoint = broker_endpoint(broker, STRING("PLAINTEXT"));
    }
    for (int32_t i = 0; own != NULL && i < own->endpoint_count && endpoint == NULL; i++) {
        endpoint = broker_endpoint(broker, own->endpoints[i].name);
    }
    return endpoint;
}

const char *peer_reach(const struct endpoint_image *endpoint, const struct peer_settings *network,
                       char host[PEER_HOST_MAX + 1], struct rpc_client_options *client)
{
    const enum security_protocol protocol = (enum security_protocol)endpoint->security_protocol;

    if (endpoint->host.size > PEER_HOST_MAX) {
        return "the peer's host name is too long";
    }
    if (security_is_encrypted(protocol)) {
        client->tls = network->security != NULL ? keystore_of_listener(network->security, endpoint->name) : NULL;
        if (client->tls == NULL) {
            return "the peer's listener uses TLS, but this node has no listener of that name with a certificate: check "
                   "listeners and inter.broker.listener.name";
        }
    }
    if (security_needs_sasl(protocol)) {
        client->identity = network->logins != NULL ? credentials_identity(network->logins, endpoint->name) : NULL;
        if (client->identity == NULL) {
            return "the peer's listener requires SASL, but this node has no credentials in sasl.jaas.config";
        }
    }
    memcpy(host, endpoint->host.data, endpoint->host.size);
    host[endpoint->host.size] = '\0';
    client->host = host;
    client->port = endpoint->port;
    return NULL;
}

bool peer_endpoint(const struct image *image, int32_t own_id, int32_t id, const struct peer_settings *network,
                   char host[PEER_HOST_MAX + 1], struct rpc_client_options *client)
{
    const struct broker_image *broker = image != NULL ? image_broker(image, id) : NULL;
    const struct endpoint_image *endpoint =
        broker != NULL ? peer_endpoint_of(image_broker(image, own_id), broker, network->listener) : NULL;

    return endpoint != NULL && peer_reach(endpoint, network, host, client) == NULL;
}

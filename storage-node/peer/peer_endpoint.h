/* Finds the address, TLS context and SASL identity with which one storage node connects to another, from the
 * metadata. */
#ifndef PEER_PEER_ENDPOINT_H
#define PEER_PEER_ENDPOINT_H

#include "common/metadata/image.h"
#include "common/rpc/client/client.h"

struct credentials;
struct keystore;

#define PEER_HOST_MAX 255

/* The settings that all connections between nodes share. What they point to must outlive their user. */
struct peer_settings {
    struct string listener;           /* inter.broker.listener.name; null: see peer_endpoint_of */
    struct keystore *security;        /* TLS certificates; NULL: none */
    const struct credentials *logins; /* the SASL identities to authenticate with; NULL: none */
};

/* The inter-broker endpoint of `broker`: the one named `listener`. If `listener` is null, it is PLAINTEXT if both nodes
 * have that, and otherwise the first listener of `own` that `broker` has too. NULL: there is none. */
const struct endpoint_image *peer_endpoint_of(const struct broker_image *own, const struct broker_image *broker,
                                              struct string listener);
/* Sets the host, port, TLS context and SASL identity of `client`. The host name is copied to `host`, which `client`
 * then points to. Returns NULL, or a static text that says why the endpoint cannot be used. */
const char *peer_reach(const struct endpoint_image *endpoint, const struct peer_settings *network,
                       char host[PEER_HOST_MAX + 1], struct rpc_client_options *client);
/* Combines peer_endpoint_of and peer_reach for two nodes of `image`, which may be NULL. False: node `id` has no known
 * or usable endpoint. */
bool peer_endpoint(const struct image *image, int32_t own_id, int32_t id, const struct peer_settings *network,
                   char host[PEER_HOST_MAX + 1], struct rpc_client_options *client);

#endif

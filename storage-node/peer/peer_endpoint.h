/* Where and how one storage node reaches another, as the metadata say. */
#ifndef PEER_PEER_ENDPOINT_H
#define PEER_PEER_ENDPOINT_H

#include "common/metadata/image.h"
#include "common/rpc/client/client.h"

struct credentials;
struct keystore;

#define PEER_HOST_MAX 255

/* What all connections between nodes have in common. Borrowed for the life of whoever gets it. */
struct peer_settings {
    struct string listener;           /* inter.broker.listener.name; null: see peer_endpoint_of */
    const struct keystore *security;  /* certificates; NULL: none */
    const struct credentials *logins; /* as whom to sign in; NULL: not at all */
};

/* The endpoint of `broker` that nodes use among themselves: by the listener's name, or, if that is null, PLAINTEXT if
 * both have it, else the first that `own` has too. NULL: there is none. */
const struct endpoint_image *peer_endpoint_of(const struct broker_image *own, const struct broker_image *broker,
                                              struct string listener);
/* Sets `client`'s host, which is `host` then, port, certificates and identity. NULL, or why the endpoint cannot be
 * reached. */
const char *peer_reach(const struct endpoint_image *endpoint, const struct peer_settings *way,
                       char host[PEER_HOST_MAX + 1], struct rpc_client_options *client);
/* Both for nodes of an image, which may be NULL; false: `id` cannot be reached, or it is not known where. */
bool peer_endpoint(const struct image *image, int32_t own_id, int32_t id, const struct peer_settings *way,
                   char host[PEER_HOST_MAX + 1], struct rpc_client_options *client);

#endif

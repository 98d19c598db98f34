/* Keeps the HTTP listener's connection slots from being held by clients that send or read slowly, or not at all. While
 * all slots are taken and another client waits to be accepted, a thread closes the connection that has waited longest
 * for its client, among those of the address that has the most. Private to common/http. Thread-safe. */
#ifndef HTTP_SLOTS_H
#define HTTP_SLOTS_H

#include "common/base/bytes.h"

struct http_slots;
struct http_slot;

enum http_slot_phase {
    HTTP_SLOT_HEAD,     /* idle, or the TLS handshake or a request's head is incomplete */
    HTTP_SLOT_TRANSFER, /* a request's body or a response is in transfer */
    HTTP_SLOT_SERVING,  /* the server works on the request; such a connection is never closed */
};

/* Borrows the listening socket. NULL if no thread can be started. */
struct http_slots *http_slots_create(int listener, uint32_t count_max);
/* No slot may be left. NULL is allowed. */
void http_slots_destroy(struct http_slots *slots);

/* For an accepted connection, in HTTP_SLOT_HEAD. Borrows `descriptor` until http_slot_release, and closes the
 * connection only by shutting the descriptor down. */
struct http_slot *http_slot_take(struct http_slots *slots, int descriptor, struct string address);
/* For the listener's thread, before the TLS handshake of an accepted connection. Shuts it down if its client has timed
 * out in the kernel's accept queue. For a while after that, it also shuts down those that have waited long while others
 * wait: the queue cannot be reordered, and they would time out during their handshakes. */
void http_slots_shed_if_late(struct http_slots *slots, int descriptor);
void http_slot_release(struct http_slots *slots, struct http_slot *slot);
void http_slot_enter(struct http_slots *slots, struct http_slot *slot, enum http_slot_phase phase);

uint32_t http_slots_taken(struct http_slots *slots);
/* Whether all slots are taken and a client waits for one. */
bool http_slots_contended(struct http_slots *slots);

#endif

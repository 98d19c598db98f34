/* The listening and accepted sockets of the process, so that one thread can end their connections while the loops that
 * own them are blocked. All functions may be called on any thread. */
#ifndef RUNTIME_INBOUND_H
#define RUNTIME_INBOUND_H

enum inbound_kind { INBOUND_NONE, INBOUND_LISTENER, INBOUND_CONNECTION };

/* The socket must not block, and must be closed by inbound_close. */
void inbound_add(int descriptor, enum inbound_kind kind);
/* Closes any socket, whether it was added or not. */
void inbound_close(int descriptor);
/* See net_disconnect_inbound. */
void inbound_disconnect(void);

#endif

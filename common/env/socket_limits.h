/* Limits that every TCP socket of a server has, whether the runtime or the HTTP library serves it. */
#ifndef ENV_SOCKET_LIMITS_H
#define ENV_SOCKET_LIMITS_H

/* TCP_NOTSENT_LOWAT: the kernel accepts no more output while it has so many bytes that it has not transmitted. Unlike a
 * small SO_SNDBUF, this leaves out the bytes in flight, so the window still grows on a long link. The kernel may exceed
 * the value by one packet of 64 KiB, which keeps a peer that stops reading below the 1 MiB of docs/limits.md. A smaller
 * value would cost further wake-ups for each response to a usual fetch of 1 MiB. */
#define SOCKET_UNSENT_BYTES_MAX (896 * 1024)

#endif

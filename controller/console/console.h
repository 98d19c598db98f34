/* The web console and the JSON API of a controller (docs/http-api.md, decision 22), as an application of its HTTP
 * listener. Nothing here runs on the controller's loop, except the constant-time `look`. */
#ifndef CONSOLE_CONSOLE_H
#define CONSOLE_CONSOLE_H

#include "common/http/http.h"
#include "common/http/monitor.h"
#include "controller/console/sample/watch.h"

struct console;

/* Everything is borrowed until console_destroy. */
struct console_options {
    struct monitor_server server;
    const struct quorum_voter *voters;
    int voter_count;
    const char *cluster_id;
    struct env *env; /* as in struct watch_options, like the next two */
    void (*look)(void *context, struct loop_view *view);
    void *context;
};

/* NULL if console.enable is false or there is no HTTP listener. */
struct console *console_create(const struct console_options *options);
/* The next three accept NULL. There is no application if the system has refused a thread. */
const struct http_application *console_application(const struct console *console);
/* Ends the console's threads and makes requests in progress fail soon. Call before the listener is stopped. */
void console_stop(struct console *console);
/* After the listener was stopped and the controller's loop drained. */
void console_destroy(struct console *console);

#endif

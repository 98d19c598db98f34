/* Fetches a server's metrics with the command's own login. */
#ifndef CLI_METRICS_PAGE_H
#define CLI_METRICS_PAGE_H

#include "cli/client/session.h"
#include "common/env/download.h"

struct setup_listener;

/* Appends the page that the server's HTTP listener serves at `port`. `http` describes that listener; NULL if the server
 * has not. The password is sent only over HTTPS, whose CA must be in a PEM file or the system's, or to loopback. Blocks
 * for up to 3 seconds. False with a sentence in `problem`. */
MUST_USE bool metrics_page_fetch(const struct server *server, uint16_t port, const struct setup_listener *http,
                                 struct buffer *page, char problem[DOWNLOAD_PROBLEM_MAX]);

#endif

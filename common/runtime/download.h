/* The download_function of real servers, on libcurl. */
#ifndef RUNTIME_DOWNLOAD_H
#define RUNTIME_DOWNLOAD_H

#include "common/env/download.h"

/* May be called on any thread. The first call loads libcurl.so.4; each call fails if that is not installed. */
bool runtime_download(const struct download *download, struct buffer *body, char problem[DOWNLOAD_PROBLEM_MAX]);

#endif

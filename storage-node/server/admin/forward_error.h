/* Finds the error in a controller's response to a forwarded request. Pure. */
#ifndef ADMIN_FORWARD_ERROR_H
#define ADMIN_FORWARD_ERROR_H

#include "common/wire/api.h"

/* The error code of the whole response, or else the first one among its resources; ERROR_NONE if there is none. */
int16_t forward_first_error(const struct api *api, const void *response);

#endif

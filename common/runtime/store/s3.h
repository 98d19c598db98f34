/* An S3 bucket as an object store: PutObject, GetObject, ListObjectsV2, DeleteObject and DeleteObjects. */
#ifndef RUNTIME_STORE_S3_H
#define RUNTIME_STORE_S3_H

#include "common/runtime/store/open.h"

/* As runtime_store_open, for an s3:// URL. */
MUST_USE enum status s3_store_create(const struct runtime_store_options *options, struct store **store,
                                     struct config_problem *problem);

#endif

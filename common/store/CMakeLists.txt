# Objects of tiered storage: names, formats, and tasks that retry.
millrace_library(store
    SOURCES envelope.c manifest.c manifest_format.c marker.c name.c object.c task.c
        claim.c inventory.c probe.c
    LINK wire batch env base)
# What S3's requests and responses mean, without I/O.
millrace_library(store_s3
    SOURCES s3/keys.c s3/request.c s3/response.c s3/signature.c
    LINK json env trace base ${CRYPTO_LIBRARY})

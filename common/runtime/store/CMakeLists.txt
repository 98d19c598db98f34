# The object store of real servers. libcurl and libexpat are loaded at run time.
millrace_library(runtime_store
    SOURCES folder.c http.c key_cache.c key_sources.c open.c s3.c xml.c
    LINK store_s3 config trace runtime ${CRYPTO_LIBRARY})

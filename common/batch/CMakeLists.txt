# Record batches: header, records, builder, and the four compression codecs.
millrace_library(batch
    SOURCES batch_builder.c compression.c consumer.c control_record.c delivery.c gzip.c lz4.c murmur2.c record.c
        record_batch.c snappy.c zstd.c
        key_partitions.c
    LINK base ${ISAL_LIBRARY} ${ZLIB_LIBRARY} ${LZ4_LIBRARY} ${ZSTD_LIBRARY} ${SNAPPY_LIBRARY})

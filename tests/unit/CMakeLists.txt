# Unit tests, in a folder for each folder of the product; fixtures/ has what the tests of a storage node share.

# Disks in memory, with faults.
millrace_library(test_disks
    SOURCES ../support/fault_disk.c ../support/memory_disk.c ../support/memory_points.c
    LINK env base)
# Scripted loops, streams and peers; builders of batches and images.
millrace_library(test_fixtures
    SOURCES fixtures/batches.c fixtures/images.c fixtures/peer.c rpc/frames.c rpc/world.c
    LINK test_disks rpc metadata batch cmocka)
millrace_library(test_replicas SOURCES fixtures/replicas.c LINK test_fixtures replica)
# A node's loops without controllers.
millrace_library(test_box SOURCES server/box.c server/talk.c LINK test_replicas server)

foreach(folder
        audit hot_keys
        avro json_schema
        acl
        backup
        client crash events
        mirror_agent
        mirror_copy
        protobuf
        schema
        store
        tier
        balance base batch cli cluster config console controller coordinator fetcher http lag log log_dirs metadata
        metrics monitor peer quorum replica rpc runtime sasl server server/admin server/fetch server/group server/produce
        server/shard server/share oauth scrub state tls trace wire)
    add_subdirectory(${folder})
endforeach()

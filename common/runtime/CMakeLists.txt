millrace_library(runtime
    SOURCES address.c connect.c control_groups.c disk.c download.c file_system.c host_cache.c listener.c loop.c
        machine.c message.c page_cache.c permissions.c process.c ring.c secure.c service.c stream.c workers.c
        descriptors.c inbound.c libcurl.c stall_meter.c
    LINK tls env trace base ${LIBUV_LIBRARY} Threads::Threads ${CMAKE_DL_LIBS})

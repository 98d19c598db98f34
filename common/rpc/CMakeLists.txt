millrace_library(rpc
    SOURCES access.c api_versions.c aside.c block.c client.c connection.c entrance.c envelope.c failure.c forward.c
            gate.c login.c look.c problems.c remains.c request.c server.c tally.c
    LINK metadata metrics sasl wire env trace base)
target_sources(rpc PRIVATE order.c)

millrace_test(test_peer_endpoint SOURCES test_peer_endpoint.c LINK peer)

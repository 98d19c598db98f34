# Loops and streams of the tests' own making.
millrace_test(test_rpc_channel SOURCES test_channel.c LINK test_fixtures rpc)
millrace_test(test_rpc_client SOURCES test_client.c LINK test_fixtures rpc)
millrace_test(test_rpc_server
    SOURCES server_fixture.c test_server.c test_server_offload.c test_server_flow.c test_server_share.c
        test_server_storm.c
    LINK test_fixtures rpc)
millrace_test(test_rpc_login SOURCES test_authenticator.c LINK test_fixtures rpc)
millrace_test(test_rpc_login_session SOURCES test_login_session.c LINK test_fixtures rpc)
millrace_test(test_rpc_access SOURCES test_access.c LINK test_fixtures rpc)
millrace_test(test_rpc_quotas SOURCES test_quotas.c LINK test_fixtures rpc)
millrace_test(test_rpc_block SOURCES test_receive_block.c LINK rpc)
millrace_test(test_verdict SOURCES test_verdict.c LINK rpc)
# Real ones.
millrace_test(test_rpc_loopback SOURCES test_loopback.c LINK rpc runtime)

# Loops and streams of the tests' own making.
set(world frames.c world.c)
millrace_test(test_rpc_channel SOURCES ${world} ../fixtures/peer.c test_channel.c LINK rpc)
millrace_test(test_rpc_client SOURCES ${world} test_client.c LINK rpc)
millrace_test(test_rpc_server SOURCES ${world} server_fixture.c test_server.c test_server_offload.c test_server_flow.c
                                      test_server_share.c test_server_storm.c
              LINK rpc)
millrace_test(test_rpc_login SOURCES ${world} test_authenticator.c LINK rpc)
millrace_test(test_rpc_login_session SOURCES ${world} ../fixtures/images.c test_login_session.c LINK rpc)
millrace_test(test_rpc_access SOURCES ${world} test_access.c LINK rpc)
millrace_test(test_rpc_quotas SOURCES ${world} test_quotas.c LINK rpc)
millrace_test(test_rpc_block SOURCES test_receive_block.c LINK rpc)
# Real ones.
millrace_test(test_rpc_loopback SOURCES test_loopback.c LINK rpc runtime)

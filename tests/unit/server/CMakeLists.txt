millrace_test(test_route_classes SOURCES ${box} test_route_classes.c LINK server controller_api)

# Both coordinators.
add_library(coordinator INTERFACE)
target_link_libraries(coordinator INTERFACE group_coordinator transaction_coordinator)

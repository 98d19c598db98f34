# Regular expressions, by a library that has only a C++ interface.
add_library(pattern STATIC pattern.cc)
target_link_libraries(pattern PRIVATE ${RE2_LIBRARY} Threads::Threads)
target_link_options(pattern PUBLIC ${CXX_RUNTIME})

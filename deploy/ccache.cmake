# Compiles through ccache where it is installed, so that a new clone reuses the objects of earlier ones. The cache is in
# ccache's own directory, outside the clone. Only the builds of ./start and of the tests use it unless asked.

find_program(ccache ccache NO_CACHE)
set(launcher env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} ${ccache})
set(usable OFF)
if(ccache AND NOT CMAKE_C_COMPILER_LAUNCHER)
    # ccache fails every compilation if it cannot write its directory.
    file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/ccache/probe.c CONTENT "int probe;\n")
    execute_process(COMMAND ${launcher} ${CMAKE_C_COMPILER} -c probe.c WORKING_DIRECTORY ${CMAKE_BINARY_DIR}/ccache
        RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
    if(status EQUAL 0)
        set(usable ON)
    endif()
endif()

# A build directory keeps its first choice, because another launcher makes ninja compile everything again. The
# tools that report coverage need the real paths.
if((MILLRACE_QUICK_BUILD OR MILLRACE_TESTS) AND NOT "${CMAKE_C_FLAGS} ${CMAKE_EXE_LINKER_FLAGS}" MATCHES "coverage")
    set(first_choice ${usable})
else()
    set(first_choice OFF)
endif()
option(MILLRACE_CCACHE "Compile through ccache if it is installed" ${first_choice})

if(MILLRACE_CCACHE AND usable)
    set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
    set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
    # An object must not depend on the clone's location, which __FILE__ and the debug information would contain. ccache
    # makes the paths on the command line relative, but the joined units of a quick build include absolute ones.
    file(RELATIVE_PATH relative_source ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
    string(REGEX REPLACE "/$" "" relative_source "${relative_source}")
    add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
    if(relative_source)
        add_compile_options(-ffile-prefix-map=${relative_source}/=)
    endif()
    # Stacks join a file's path to the compiler's directory, and are to show paths from the root.
    if(CMAKE_BUILD_TYPE STREQUAL "Debug")
        add_compile_options(-fdebug-prefix-map=${CMAKE_BINARY_DIR}=.)
    endif()
endif()

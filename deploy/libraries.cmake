# Finds the libraries: those of the system, of CMAKE_PREFIX_PATH or of PKG_CONFIG_PATH. Sets NAME_LIBRARY to what a
# target links for each, and reports all that are missing at once.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
set(missing "")

# Lets the programs find a shared library outside the system's folders, also with dlopen and after installation.
macro(add_run_path library)
    get_filename_component(folder "${library}" DIRECTORY)
    if(NOT folder IN_LIST CMAKE_C_IMPLICIT_LINK_DIRECTORIES)
        list(APPEND CMAKE_BUILD_RPATH "${folder}")
        list(APPEND CMAKE_INSTALL_RPATH "${folder}")
    endif()
endmacro()

# need(NAME MODULE HEADER LIBRARY DEBIAN-PACKAGE): pkg-config's MODULE may be absent unless it has a minimum version.
macro(need name module header library package)
    pkg_check_modules(${name} QUIET ${module})
    if(${name}_FOUND OR NOT "${module}" MATCHES ">=")
        find_path(${name}_INCLUDE_DIR ${header} HINTS ${${name}_INCLUDE_DIRS})
        find_library(${name}_LIBRARY ${library} HINTS ${${name}_LIBRARY_DIRS})
    endif()
    if(${name}_INCLUDE_DIR AND ${name}_LIBRARY)
        include_directories(SYSTEM "${${name}_INCLUDE_DIR}")
        add_run_path("${${name}_LIBRARY}")
    else()
        string(APPEND missing "  ${module} (Debian: ${package})\n")
    endif()
endmacro()

# Takes the archive beside a shared library, if there is one: the programs then start faster and need less memory.
macro(prefer_archive name)
    string(REGEX REPLACE "\\.so$" ".a" archive "${${name}_LIBRARY}")
    if(EXISTS "${archive}")
        set(${name}_LIBRARY "${archive}")
    endif()
endmacro()

# Like `need`, for a library that depends on Abseil's many libraries from version `abseil_from` on. Its CMake package
# comes first, because pkg-config can take minutes to list those.
macro(need_with_abseil name library header target abseil_from package)
    find_package(${library} CONFIG QUIET)
    if(${library}_FOUND AND ${library}_VERSION VERSION_GREATER_EQUAL ${abseil_from})
        set(${name}_LIBRARY ${target})
        get_target_property(folders ${target} INTERFACE_INCLUDE_DIRECTORIES)
        list(GET folders 0 ${name}_INCLUDE_DIR)
        get_target_property(location ${target} LOCATION)
        add_run_path("${location}")
    else()
        need(${name} ${library} ${header} ${library} "${package}")
        if(${name}_VERSION VERSION_GREATER_EQUAL ${abseil_from})
            pkg_check_modules(${name} QUIET IMPORTED_TARGET ${library})
            set(${name}_LIBRARY PkgConfig::${name})
        else()
            prefer_archive(${name})
        endif()
    endif()
endmacro()

need(SSL libssl>=3 openssl/ssl.h ssl libssl-dev)
need(CRYPTO libcrypto>=3 openssl/evp.h crypto libssl-dev)
need(LIBUV libuv uv.h uv libuv1-dev)
need(ZLIB zlib zlib.h z zlib1g-dev)
need(LZ4 liblz4 lz4frame.h lz4 liblz4-dev)
need(ZSTD libzstd zstd.h zstd libzstd-dev)
need(SNAPPY snappy snappy-c.h snappy libsnappy-dev)
need(ISAL libisal isa-l/crc.h isal libisal-dev)
need(MICROHTTPD libmicrohttpd microhttpd.h microhttpd libmicrohttpd-dev)
need(GNUTLS GnuTLS gnutls/gnutls.h gnutls libgnutls28-dev)
need(CURL libcurl curl/curl.h curl libcurl4-openssl-dev) # loaded at run time: common/runtime/libcurl.c
need(EXPAT expat expat.h expat libexpat1-dev) # likewise: common/runtime/store/xml.c
need(CSV libcsv csv.h csv libcsv-dev)
need(RAFT raft>=0.22 raft.h raft libraft-dev)
prefer_archive(RAFT)
need_with_abseil(RE2 re2 re2/re2.h re2::re2 11 libre2-dev)
need_with_abseil(PROTOBUF protobuf google/protobuf/compiler/parser.h protobuf::libprotobuf 4
    "libprotobuf-dev libprotoc-dev")
if(MILLRACE_TESTS)
    need(CMOCKA cmocka cmocka.h cmocka libcmocka-dev)
    add_library(cmocka INTERFACE)
    target_link_libraries(cmocka INTERFACE ${CMOCKA_LIBRARY})
endif()
find_path(RAPIDJSON_INCLUDE_DIR rapidjson/reader.h)
if(RAPIDJSON_INCLUDE_DIR)
    include_directories(SYSTEM "${RAPIDJSON_INCLUDE_DIR}")
else()
    string(APPEND missing "  RapidJSON (Debian: rapidjson-dev)\n")
endif()
# Debian ships libbacktrace among the files of its own gcc, which need not be the compiler in use. The header is copied,
# because another compiler must not see the headers beside it.
file(GLOB gcc_folders "${CMAKE_SYSROOT}/usr/lib/gcc/${CMAKE_SYSTEM_PROCESSOR}-*/*")
find_library(BACKTRACE_LIBRARY backtrace PATHS ${gcc_folders})
find_file(BACKTRACE_HEADER backtrace.h PATHS ${gcc_folders} PATH_SUFFIXES include)
if(BACKTRACE_LIBRARY AND BACKTRACE_HEADER)
    configure_file("${BACKTRACE_HEADER}" libbacktrace/backtrace.h COPYONLY)
    if(NOT BACKTRACE_LIBRARY MATCHES "\\.a$")
        add_run_path("${BACKTRACE_LIBRARY}")
    endif()
else()
    string(APPEND missing "  libbacktrace (Debian: gcc; source: https://github.com/ianlancetaylor/libbacktrace)\n")
endif()

if(missing MATCHES "raft")
    string(APPEND missing "Earlier versions of raft lose committed entries. Debian 12 has 0.22 in bookworm-backports. "
        "Where no package has it, build it:\n"
        "  git clone -b v0.22.1 https://github.com/cowsql/raft && cd raft && autoreconf -i\n"
        "  ./configure --prefix=/opt/raft --disable-uv --with-pic && make && sudo make install\n"
        "  export PKG_CONFIG_PATH=/opt/raft/lib/pkgconfig\n")
endif()
if(missing)
    message(FATAL_ERROR "Libraries are missing. Install them with their headers, or add their prefixes to "
        "CMAKE_PREFIX_PATH:\n${missing}")
endif()

# The compiler's runtime may be newer than the system's, so the programs contain it. A shared C++ library and its caller
# must use the same runtime, however.
if(RE2_LIBRARY MATCHES "\\.a$" AND PROTOBUF_LIBRARY MATCHES "\\.a$")
    set(CXX_RUNTIME -static-libstdc++ -static-libgcc)
endif()

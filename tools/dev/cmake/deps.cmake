# Third-party libraries, from the system. tools/dev/packages.txt names Debian's packages.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
include(tools/dev/cmake/require_library.cmake)
find_package(OpenSSL REQUIRED)
if(OPENSSL_VERSION VERSION_LESS 3.0)
    message(FATAL_ERROR "Cairn needs OpenSSL 3.0 or later, not ${OPENSSL_VERSION}: it uses functions that 3.0 introduced.")
endif()
find_package(LibXml2 REQUIRED)
require_library(ICU icu-uc)
if(NOT CAIRN_SANITIZE)
    pkg_check_modules(H2O IMPORTED_TARGET libh2o) # its .pc file carries the so version, not 2.2.5
endif()
require_library(UV libuv LEAST 1.44)
require_library(ISAL libisal LEAST 2.30)
require_library(XXHASH libxxhash LEAST 0.8 BECAUSE "XXH3 and XXH128 gave other checksums before")
require_library(ZSTD libzstd LEAST 1.4)
require_library(ROCKSDB rocksdb LEAST 7.8)
if(ROCKSDB_VERSION VERSION_GREATER_EQUAL 8 AND ROCKSDB_VERSION VERSION_LESS 9.10)
    set(ROCKSDB_FOUND "" CACHE INTERNAL "") # so that the next run looks again
    message(FATAL_ERROR "Cairn needs RocksDB 7.8, or 9.10 and later, not ${ROCKSDB_VERSION}: on a full or failing disk, RocksDB can end "
                        "the process or block a write for ever. Cairn prevents that in one way for 7.8 and in another for 9.10, and "
                        "neither has been tested with the versions between (docs/internals/assumptions.md). "
                        "'make dist' builds a program that has its own RocksDB.")
endif()
require_library(JANSSON jansson)
require_library(ARGON2 libargon2)
require_library(CURL libcurl)
require_library(YAML yaml-0.1)
require_library(MPACK mpack)
require_library(NCURSES ncurses)
require_library(MINIZIP minizip)
set_property(TARGET PkgConfig::MINIZIP PROPERTY INTERFACE_INCLUDE_DIRECTORIES ${MINIZIP_PREFIX}/include) # it has a crypt.h of its own
require_library(ARCHIVE libarchive LEAST 3.6)
include(tools/dev/cmake/raft.cmake)
include(tools/dev/cmake/optional_deps.cmake)
option(BUILD_TESTING "build the tests, which need cmocka" ON)
if(BUILD_TESTING)
    require_library(CMOCKA cmocka OPTION BUILD_TESTING)
endif()

# For `cairn version --verbose`, under the names of Debian's source packages.
list(APPEND CAIRN_SHARED "argon2 ${ARGON2_VERSION}" "curl ${CURL_VERSION}" "icu ${ICU_VERSION}"
     "jansson ${JANSSON_VERSION}" "libisal ${ISAL_VERSION}" "libuv1 ${UV_VERSION}" "libxml2 ${LIBXML2_VERSION_STRING}"
     "libmpack ${MPACK_VERSION}" "libyaml ${YAML_VERSION}" "minizip ${MINIZIP_VERSION}" "ncurses ${NCURSES_VERSION}" "openssl ${OPENSSL_VERSION}"
     "rocksdb ${ROCKSDB_VERSION}" "xxhash ${XXHASH_VERSION}" "libarchive ${ARCHIVE_VERSION}" "libzstd ${ZSTD_VERSION}")
if(TARGET PkgConfig::H2O)
    list(APPEND CAIRN_SHARED "h2o 2.2")
else()
    include(tools/dev/cmake/h2o.cmake)
    list(APPEND CAIRN_LINKED_IN "h2o 2.2")
endif()

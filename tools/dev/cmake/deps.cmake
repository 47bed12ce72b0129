# Third-party libraries, all from Debian packages (the list: tools/dev/packages.txt).
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(LibXml2 REQUIRED)
pkg_check_modules(ICU REQUIRED IMPORTED_TARGET icu-uc)
if(NOT CAIRN_SANITIZE)
    pkg_check_modules(H2O IMPORTED_TARGET libh2o) # its .pc file carries the so version, not 2.2.5
endif()
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal>=2.30)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash>=0.8) # XXH3 and XXH128 as they will stay
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd>=1.4)
pkg_check_modules(ROCKSDB REQUIRED IMPORTED_TARGET rocksdb>=7.8)
if(ROCKSDB_VERSION VERSION_GREATER_EQUAL 8 AND ROCKSDB_VERSION VERSION_LESS 9.10)
    message(FATAL_ERROR "Cairn needs RocksDB 7.8, or 9.10 and later, not ${ROCKSDB_VERSION} (docs/internals/assumptions.md).")
endif()
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(ARGON2 REQUIRED IMPORTED_TARGET libargon2)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(NCURSES REQUIRED IMPORTED_TARGET ncurses)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_COMPILE_OPTIONS "") # its -D would apply to all of our files
set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_INCLUDE_DIRECTORIES ${HIREDIS_PREFIX}/include)
pkg_check_modules(MINIZIP REQUIRED IMPORTED_TARGET minizip)
set_property(TARGET PkgConfig::MINIZIP PROPERTY INTERFACE_INCLUDE_DIRECTORIES ${MINIZIP_PREFIX}/include) # it has a crypt.h of its own
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive>=3.6)
pkg_check_modules(MPACK REQUIRED IMPORTED_TARGET mpack)
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
# Before 0.17.1 libraft commits entries of an old term by counting replicas (Raft paper, figure 8).
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft>=0.22)
# Linked from its archive: Debian 12 itself has an older libraft, and the package is to install without a second source.
find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBDIR} REQUIRED)
set_property(TARGET PkgConfig::RAFT PROPERTY INTERFACE_LINK_LIBRARIES ${RAFT_ARCHIVE})
# Clients of brokers: their headers only. Each library is loaded when a target needs it (features/remote/library.h).
pkg_check_modules(RDKAFKA REQUIRED rdkafka>=2.0)
pkg_check_modules(NATS REQUIRED libnats>=3.4)
pkg_check_modules(RABBITMQ REQUIRED librabbitmq>=0.11)
pkg_check_modules(PQ REQUIRED libpq)
pkg_check_modules(MOSQUITTO REQUIRED libmosquitto>=2.0)
pkg_check_modules(LDAP REQUIRED ldap>=2.5) # likewise, when a directory is asked
add_library(target_headers INTERFACE)
target_include_directories(target_headers SYSTEM INTERFACE ${PQ_INCLUDE_DIRS})
# AES-GCM by VAES (common/base/crypto/aead.h). It exists for this kind of processor only.
add_library(ipsec_mb INTERFACE)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    find_library(IPSEC_MB IPSec_MB REQUIRED)
    target_link_libraries(ipsec_mb INTERFACE ${IPSEC_MB})
    set_source_files_properties(common/base/crypto/aead.c PROPERTIES COMPILE_DEFINITIONS CAIRN_IPSEC_MB)
    find_file(IPSEC_MB_HEADER intel-ipsec-mb.h REQUIRED)
    file(STRINGS ${IPSEC_MB_HEADER} version_line REGEX "define IMB_VERSION_STR")
    string(REGEX MATCH "[0-9.]+" version "${version_line}")
    list(APPEND CAIRN_SHARED "intel-ipsec-mb ${version}")
endif()

# For `cairn version --verbose`, under the names of Debian's source packages.
set(CAIRN_LINKED_IN "raft ${RAFT_VERSION}")
list(APPEND CAIRN_SHARED "argon2 ${ARGON2_VERSION}" "curl ${CURL_VERSION}" "hiredis ${HIREDIS_VERSION}" "icu ${ICU_VERSION}"
     "jansson ${JANSSON_VERSION}" "libisal ${ISAL_VERSION}" "libuv1 ${UV_VERSION}" "libxml2 ${LIBXML2_VERSION_STRING}"
     "libyaml ${YAML_VERSION}" "minizip ${MINIZIP_VERSION}" "ncurses ${NCURSES_VERSION}" "openssl ${OPENSSL_VERSION}"
     "rocksdb ${ROCKSDB_VERSION}" "xxhash ${XXHASH_VERSION}" "libarchive ${ARCHIVE_VERSION}" "libzstd ${ZSTD_VERSION}")
if(TARGET PkgConfig::H2O)
    list(APPEND CAIRN_SHARED "h2o 2.2")
else()
    include(tools/dev/cmake/h2o.cmake)
    list(APPEND CAIRN_LINKED_IN "h2o 2.2")
endif()

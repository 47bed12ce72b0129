# Takes the place of tools/dev/cmake/deps.cmake in `make dist`: every library comes from the folder CAIRN_STATIC_LIBRARIES, which
# tools/dev/dist/libraries.py fills. Only glibc is linked dynamically.
find_package(Threads REQUIRED)
set(headers ${CAIRN_STATIC_LIBRARIES}/usr/include)
include_directories(SYSTEM ${headers} ${headers}/libxml2 ${headers}/postgresql)

file(GLOB archives CONFIGURE_DEPENDS ${CAIRN_STATIC_LIBRARIES}/lib/*.a)
add_library(stand_ins OBJECT tools/dev/dist/glibc_stand_ins.c tools/dev/dist/icu_no_data.c)
target_compile_options(stand_ins PRIVATE ${CAIRN_WARNINGS})
add_library(static_libraries INTERFACE)
target_link_libraries(static_libraries INTERFACE $<TARGET_OBJECTS:stand_ins> "$<LINK_GROUP:RESCAN,${archives}>" m)
# A broker's library brings the system's OpenSSL into the process, and must not bind to ours: so nothing is exported.
# Some assembler files do not say that they need no executable stack, which the systemd units forbid.
add_link_options(-static-libgcc LINKER:--exclude-libs,ALL,--gc-sections,-z,noexecstack,-z,text)

foreach(name OpenSSL::Crypto OpenSSL::SSL LibXml2::LibXml2 hiredis ipsec_mb target_headers)
    add_library(${name} ALIAS static_libraries)
endforeach()
foreach(name ARCHIVE ARGON2 CURL ICU ISAL JANSSON MINIZIP MPACK NCURSES RAFT ROCKSDB UV XXHASH YAML ZSTD)
    add_library(PkgConfig::${name} ALIAS static_libraries)
endforeach()
include(tools/dev/cmake/h2o.cmake)
if(EXISTS ${CAIRN_STATIC_LIBRARIES}/lib/libIPSec_MB.a)
    set_source_files_properties(common/base/crypto/aead.c PROPERTIES COMPILE_DEFINITIONS CAIRN_IPSEC_MB)
endif()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CAIRN_STATIC_LIBRARIES}/components)
file(STRINGS ${CAIRN_STATIC_LIBRARIES}/components CAIRN_LINKED_IN)

# Linked as the program is, for tests/packages/dist_test.py.
add_executable(stand_ins_probe tests/packages/stand_ins_probe.c)
target_compile_options(stand_ins_probe PRIVATE ${CAIRN_WARNINGS})
target_link_libraries(stand_ins_probe PRIVATE static_libraries)

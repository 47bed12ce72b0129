# One static library for each folder that has a rule in the map of layers: common/base becomes cairn_common_base. It also holds the
# folders below it that have no rule. Programs link cairn_product, and get only the objects that they need.
set(layers ${CMAKE_SOURCE_DIR}/tools/dev/check/layers.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${layers})
file(STRINGS ${layers} module_folders REGEX "^[a-z0-9_/-]+:")
list(TRANSFORM module_folders REPLACE ":.*" "")
list(REMOVE_ITEM module_folders tests tools/dev/dist)
list(SORT module_folders ORDER DESCENDING) # a folder takes its files before its parent does

# Every module compiles with all of these. The map says which files may include their headers.
set(CAIRN_LIBRARIES
    PkgConfig::ARCHIVE PkgConfig::ARGON2 PkgConfig::CURL PkgConfig::H2O PkgConfig::ICU PkgConfig::ISAL PkgConfig::MPACK
    PkgConfig::JANSSON PkgConfig::MINIZIP PkgConfig::NCURSES PkgConfig::RAFT PkgConfig::ROCKSDB PkgConfig::UV PkgConfig::XXHASH
    PkgConfig::YAML PkgConfig::ZSTD LibXml2::LibXml2 OpenSSL::SSL OpenSSL::Crypto Threads::Threads hiredis ipsec_mb target_headers
    ${CMAKE_DL_LIBS})

set(CAIRN_MODULES "")
set(taken_sources "")
foreach(folder ${module_folders})
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${folder}/*.c)
    list(REMOVE_ITEM sources ${taken_sources})
    if(NOT sources)
        message(FATAL_ERROR "${layers} has a rule for ${folder}, but no source file falls under it.")
    endif()
    list(APPEND taken_sources ${sources})
    string(MAKE_C_IDENTIFIER cairn_${folder} module)
    add_library(${module} STATIC ${sources})
    target_compile_options(${module} PRIVATE ${CAIRN_WARNINGS})
    target_link_libraries(${module} PUBLIC ${CAIRN_LIBRARIES})
    list(APPEND CAIRN_MODULES ${module})
endforeach()

# As a group, so that the order of the archives does not matter.
list(JOIN CAIRN_MODULES "," module_group)
add_library(cairn_product INTERFACE)
target_link_libraries(cairn_product INTERFACE "$<LINK_GROUP:RESCAN,${module_group}>")

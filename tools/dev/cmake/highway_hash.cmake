# HighwayHash's 256-bit form is a template in C++ headers, which need no library. The C compiler's driver compiles the one file that uses
# it, so that the project needs no second compiler with flags of its own.
if(CAIRN_STATIC_LIBRARIES)
    set(HIGHWAYHASH_HEADERS ${CAIRN_STATIC_LIBRARIES}/usr/include)
else()
    find_path(HIGHWAYHASH_HEADERS highwayhash/highwayhash.h)
endif()
if(NOT HIGHWAYHASH_HEADERS)
    message(FATAL_ERROR "Cairn needs the headers of HighwayHash, to check the files of MinIO that it imports.")
endif()

function(highway_hash_add variant)
    set(source ${CMAKE_SOURCE_DIR}/features/migration/disks/highway_hash)
    set(object ${CMAKE_BINARY_DIR}/highway_hash_${variant}.o)
    separate_arguments(flags NATIVE_COMMAND "${CMAKE_C_COMPILER_ARG1} ${CMAKE_C_FLAGS}")
    add_custom_command(OUTPUT ${object} DEPENDS ${source}.cc ${source}.h
                       COMMAND ${CMAKE_C_COMPILER} ${flags} -x c++ -O2 -fPIC -fno-exceptions -fno-rtti -DNDEBUG ${ARGN}
                               -DFUNCTION=highway_hash_${variant} -I${CMAKE_SOURCE_DIR} -idirafter ${HIGHWAYHASH_HEADERS}
                               -c ${source}.cc -o ${object} VERBATIM)
    target_sources(cairn_features_migration_disks PRIVATE ${object})
    set(HIGHWAY_HASH_OBJECTS ${HIGHWAY_HASH_OBJECTS} ${object} PARENT_SCOPE)
endfunction()

highway_hash_add(baseline)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    highway_hash_add(avx2 -mavx2)
endif()

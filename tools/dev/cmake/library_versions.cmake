# Hands the lists of "NAME VERSION" in CAIRN_LINKED_IN and CAIRN_SHARED, and of "NAME OPTION" in CAIRN_LEFT_OUT, to the few files that
# need them.
foreach(libraries CAIRN_LINKED_IN CAIRN_SHARED CAIRN_LEFT_OUT)
    list(SORT ${libraries})
    list(JOIN ${libraries} "," text)
    set_property(SOURCE tools/cli/version_verb.c APPEND PROPERTY COMPILE_DEFINITIONS ${libraries}="${text}")
endforeach()

# RocksDB's own version header is C++.
string(REGEX MATCH "rocksdb ([0-9]+)" found "${CAIRN_LINKED_IN};${CAIRN_SHARED}")
set_property(SOURCE common/io/kv_rocksdb.c common/io/kv_rocksdb_write.c PROPERTY COMPILE_DEFINITIONS CAIRN_ROCKSDB_MAJOR=${CMAKE_MATCH_1})

# Finds libraft. Where the system has none that is new enough, as on Debian 12, the source that `make dist` pins is built in build/libraft.
set(raft_reason "Cairn drives it through raft_step(), and before 0.17.1 it also commits entries of an old term by counting replicas, \
which can lose acknowledged writes (the Raft paper, figure 8)")
execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --exists "raft >= 0.22" RESULT_VARIABLE lacks_raft)
find_program(APT_GET apt-get)
if(lacks_raft AND APT_GET)
    execute_process(COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/dist/dist.py raft WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} RESULT_VARIABLE failed
                    OUTPUT_QUIET)
    if(failed)
        message(FATAL_ERROR "libraft could not be built from Debian's source package. Install libraft 0.22 or later: ${raft_reason}.")
    endif()
    list(PREPEND CMAKE_PREFIX_PATH ${CMAKE_SOURCE_DIR}/build/libraft)
endif()

# A build folder may remember a libraft that has been removed since.
if(CAIRN_RAFT_LIBRARY AND NOT EXISTS ${CAIRN_RAFT_LIBRARY})
    unset(CAIRN_RAFT_LIBRARY CACHE)
endif()
unset(__pkg_config_checked_RAFT CACHE)
unset(pkgcfg_lib_RAFT_raft CACHE)
require_library(RAFT raft LEAST 0.22 BECAUSE ${raft_reason})

# The archive is preferred, so that the package of `make deb` needs no libraft where it is installed.
find_library(CAIRN_RAFT_LIBRARY NAMES libraft.a raft NAMES_PER_DIR HINTS ${RAFT_LIBDIR} REQUIRED DOC "libraft's archive or shared library")
set_property(TARGET PkgConfig::RAFT PROPERTY INTERFACE_LINK_LIBRARIES ${CAIRN_RAFT_LIBRARY})
if(CAIRN_RAFT_LIBRARY MATCHES "\\.a$")
    list(APPEND CAIRN_LINKED_IN "raft ${RAFT_VERSION}")
else()
    list(APPEND CAIRN_SHARED "raft ${RAFT_VERSION}")
endif()

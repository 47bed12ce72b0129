# Instruments the product for tests/measure_coverage.py. Most tests end their servers with SIGKILL, which would lose counters that are
# written at the exit. So the counters are a mapped file (%c) that all processes of one program share (%m), and update atomically.
set(counting -fprofile-instr-generate=${CMAKE_BINARY_DIR}/counts/%c%m.profraw)
foreach(target cairn ${CAIRN_MODULES})
    target_compile_options(${target} PRIVATE ${counting} -fcoverage-mapping -fprofile-update=atomic
                           "SHELL:-mllvm -runtime-counter-relocation")
endforeach()
target_link_options(cairn_product INTERFACE ${counting})

# What `cmake --install` puts below the prefix. The tarball, the .deb, the .rpm and the image are all made from this.
set(doc share/doc/cairn)
install(TARGETS cairn DESTINATION bin)
install(PROGRAMS deploy/systemd/cairn-mounts DESTINATION lib/systemd/system-generators)
install(FILES deploy/systemd/cairn.sysusers DESTINATION lib/sysusers.d RENAME cairn.conf)
install(FILES deploy/debian/cairn.ini DESTINATION share/cairn)
install(DIRECTORY deploy/helm DESTINATION share/cairn)
install(FILES LICENSE DESTINATION ${doc})
install(DIRECTORY docs/ DESTINATION ${doc} PATTERN man EXCLUDE PATTERN *.md EXCLUDE) # install_generated.cmake has the pages
install(FILES deploy/haproxy/haproxy.cfg DESTINATION ${doc}/examples)
install(PROGRAMS tests/encryption/open_object.py tests/encryption/open_credentials.py DESTINATION ${doc}/examples)
install(DIRECTORY deploy/cdn DESTINATION ${doc}/examples)
# By pattern, because trying the examples in place leaves secrets and state files beside them.
install(DIRECTORY deploy/as-code DESTINATION ${doc}/examples FILES_MATCHING PATTERN *.yaml PATTERN *.tf PATTERN .terraform EXCLUDE)

list(JOIN CMAKE_CROSSCOMPILING_EMULATOR " " emulator)
install(CODE "set(source \"${CMAKE_SOURCE_DIR}\")
              set(program ${emulator} \"$<TARGET_FILE:cairn>\")")
install(SCRIPT tools/dev/cmake/install_generated.cmake)

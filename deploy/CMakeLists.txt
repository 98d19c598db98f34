# What `cmake --install` puts beside the programs: manual pages and completions, made from the command table when
# everything is built; examples of settings; what systemd needs to run the servers.
include(GNUInstallDirs)

set(manual ${CMAKE_CURRENT_SOURCE_DIR}/manual)
set(pages ${CMAKE_BINARY_DIR}/pages)
set(templates ${manual}/millrace.1.in ${manual}/millrace.properties.5.in ${manual}/millrace-controller.8.in
    ${manual}/millrace-node.8.in)
add_custom_command(
    OUTPUT ${pages}/millrace.1 ${pages}/millrace.properties.5 ${pages}/millrace-controller.8 ${pages}/millrace-node.8
        ${pages}/millrace.bash ${pages}/_millrace ${pages}/millrace.fish
    COMMAND ${Python3_EXECUTABLE} -B ${manual}/man_pages.py $<TARGET_FILE:millrace>
        ${CMAKE_SOURCE_DIR}/docs/settings.md ${templates} ${pages}
    COMMAND ${Python3_EXECUTABLE} -B ${manual}/completions.py $<TARGET_FILE:millrace> ${pages}
    DEPENDS millrace ${manual}/man_pages.py ${manual}/completions.py ${templates} ${CMAKE_SOURCE_DIR}/docs/settings.md
    COMMENT "Making manual pages and completions" VERBATIM)
add_custom_target(pages ALL DEPENDS ${pages}/millrace.1)

# An unused part of the static C++ runtime needs glibc 2.36, which release/bundle.sh refuses. The linker drops it only
# if no library loads the shared runtime, as snappy's does. So snappy's archive comes first and makes that one unneeded.
prefer_archive(SNAPPY)
if(CXX_RUNTIME AND SNAPPY_LIBRARY MATCHES "\\.a$" AND NOT MILLRACE_SANITIZE)
    foreach(program millrace millrace-controller millrace-node)
        target_link_options(${program} PRIVATE
            "LINKER:--gc-sections,--as-needed,--whole-archive,${SNAPPY_LIBRARY},--no-whole-archive")
    endforeach()
endif()

install(TARGETS millrace millrace-controller millrace-node)
install(FILES ${pages}/millrace.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${pages}/millrace.properties.5 DESTINATION ${CMAKE_INSTALL_MANDIR}/man5)
install(FILES ${pages}/millrace-controller.8 ${pages}/millrace-node.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
install(FILES ${pages}/millrace.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME millrace)
install(FILES ${pages}/_millrace DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
install(FILES ${pages}/millrace.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
install(FILES config/controller.properties config/node.properties DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(FILES systemd/sysusers.conf DESTINATION lib/sysusers.d RENAME millrace.conf)
install(FILES systemd/tmpfiles.conf DESTINATION lib/tmpfiles.d RENAME millrace.conf)
install(CODE "
    set(binaries \"${CMAKE_INSTALL_BINDIR}\")
    set(templates \"${CMAKE_CURRENT_SOURCE_DIR}/systemd\")
    set(made \"${pages}\")
    include(\"${CMAKE_CURRENT_SOURCE_DIR}/units.cmake\")")

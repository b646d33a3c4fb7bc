# CPack runs this between the installation and the packages: what Debian expects of files.
cmake_policy(SET CMP0009 NEW)  # GLOB_RECURSE does not follow the link that is made below
# Programs from another compiler need its libstdc++. The packages would install, and their programs would not start.
execute_process(COMMAND ${CPACK_RAFTKIT_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
file(REAL_PATH ${runtime} runtime)
execute_process(COMMAND dpkg-query --search ${runtime} RESULT_VARIABLE is_foreign OUTPUT_QUIET ERROR_QUIET)
if(is_foreign)
  message(FATAL_ERROR "${CPACK_RAFTKIT_COMPILER} is not Debian's compiler, so its programs may not start on Debian. "
                      "Build the packages with: cmake --workflow --preset debian")
endif()

set(root ${CPACK_TEMPORARY_INSTALL_DIRECTORY})
foreach(component IN LISTS CPACK_COMPONENTS_ALL)
  string(TOUPPER ${component} upper)
  set(files ${root}/${component}/usr)
  file(COPY ${CMAKE_CURRENT_LIST_DIR}/copyright DESTINATION ${files}/share/doc/${CPACK_DEBIAN_${upper}_PACKAGE_NAME})
endforeach()
# Debian keeps a package's documentation under the package's name. The link is for the manual's links to the headers.
set(documents ${root}/raftkit_library/usr/share/doc)
file(COPY ${documents}/raftkit/ DESTINATION ${documents}/libraftkit-dev)
file(REMOVE_RECURSE ${documents}/raftkit)
file(MAKE_DIRECTORY ${documents}/libraftkit-dev/include)
file(CREATE_LINK ../../../../include/raftkit ${documents}/libraftkit-dev/include/raftkit SYMBOLIC)
file(GLOB_RECURSE archives ${root}/*.a)
file(GLOB_RECURSE programs ${root}/*/usr/bin/*)
file(GLOB_RECURSE manuals ${root}/*.1)
execute_process(COMMAND strip --strip-debug --enable-deterministic-archives ${archives} COMMAND_ERROR_IS_FATAL ANY)
if(programs)
  execute_process(COMMAND strip ${programs} COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND gzip --best --no-name ${manuals} COMMAND_ERROR_IS_FATAL ANY)
endif()

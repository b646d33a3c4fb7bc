# Builds raftkit from this checkout: vcpkg install raftkit --overlay-ports=src/cmake/vcpkg
get_filename_component(SOURCE_PATH "${CURRENT_PORT_DIR}/../../../.." ABSOLUTE)

vcpkg_check_features(OUT_FEATURE_OPTIONS features INVERTED_FEATURES
  service CMAKE_DISABLE_FIND_PACKAGE_spdlog
  service CMAKE_DISABLE_FIND_PACKAGE_yaml-cpp
  leveldb CMAKE_DISABLE_FIND_PACKAGE_leveldb
  prometheus CMAKE_DISABLE_FIND_PACKAGE_prometheus-cpp
  rocksdb CMAKE_DISABLE_FIND_PACKAGE_RocksDB)
vcpkg_cmake_configure(SOURCE_PATH "${SOURCE_PATH}"
  OPTIONS ${features} -DRAFTKIT_BUILD_TESTS=OFF -DRAFTKIT_BUILD_EXAMPLES=OFF -DRAFTKIT_BUILD_BENCHMARKS=OFF
          -DRAFTKIT_DOXYGEN=OFF)
vcpkg_cmake_install()
vcpkg_cmake_config_fixup(CONFIG_PATH lib/cmake/raftkit)
vcpkg_fixup_pkgconfig()
foreach(tool IN ITEMS raftkit-ctl raftkit-inspect)
  if(EXISTS "${CURRENT_PACKAGES_DIR}/bin/${tool}")
    vcpkg_copy_tools(TOOL_NAMES ${tool} AUTO_CLEAN)
  endif()
endforeach()

foreach(unwanted IN ITEMS debug/include debug/share share/doc)
  file(REMOVE_RECURSE "${CURRENT_PACKAGES_DIR}/${unwanted}")
endforeach()
file(INSTALL "${CURRENT_PORT_DIR}/usage" DESTINATION "${CURRENT_PACKAGES_DIR}/share/${PORT}")
vcpkg_install_copyright(FILE_LIST "${SOURCE_PATH}/LICENSE")

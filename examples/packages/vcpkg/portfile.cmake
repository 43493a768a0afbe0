# An overlay port: it installs the repository that it stands in, and downloads nothing.
get_filename_component(SOURCE_PATH "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)
set(VCPKG_BUILD_TYPE release) # Headers alone.

vcpkg_configure_cmake(SOURCE_PATH "${SOURCE_PATH}" DISABLE_PARALLEL_CONFIGURE
                      OPTIONS -DBUILD_TESTING=OFF -DLITTLE_RAFT_EXAMPLES=OFF -DLITTLE_RAFT_NODE=OFF)
vcpkg_install_cmake()

file(REMOVE_RECURSE "${CURRENT_PACKAGES_DIR}/share/doc")
file(INSTALL "${SOURCE_PATH}/examples/packages/usage" DESTINATION "${CURRENT_PACKAGES_DIR}/share/${PORT}")
file(INSTALL "${SOURCE_PATH}/LICENSE" DESTINATION "${CURRENT_PACKAGES_DIR}/share/${PORT}" RENAME copyright)

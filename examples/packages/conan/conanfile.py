"""A recipe for Conan 2. It packages the repository that it stands in: conan create examples/packages/conan"""

import os
import re

from conan import ConanFile
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, cmake_layout
from conan.tools.files import copy, load, rmdir


class LittleRaft(ConanFile):
    name = "little_raft"
    description = "Raft consensus in one C++20 header"
    license = "MIT"
    package_type = "header-library"
    settings = "os", "arch", "compiler", "build_type"
    generators = "CMakeToolchain"

    @property
    def _repository(self):
        return os.path.join(self.recipe_folder, "..", "..", "..")

    def set_version(self):
        header = load(self, os.path.join(self._repository, "little_raft.hpp"))
        self.version = re.search(r'#define LITTLE_RAFT_VERSION "(.*)"', header).group(1)

    def export_sources(self):
        for pattern in ["CMakeLists.txt", "LICENSE", "little_raft.hpp", "tests/testing/*.hpp", "examples/addons/*.hpp",
                        "examples/little_raft.cppm", "examples/packages/usage", "examples/packages/*.cmake"]:
            copy(self, pattern, self._repository, self.export_sources_folder, excludes=[".build", ".git"])

    def validate(self):
        check_min_cppstd(self, 20)

    def layout(self):
        cmake_layout(self)

    def build(self):
        CMake(self).configure({"BUILD_TESTING": "OFF", "LITTLE_RAFT_EXAMPLES": "OFF", "LITTLE_RAFT_NODE": "OFF"})

    def package(self):
        CMake(self).install()
        rmdir(self, os.path.join(self.package_folder, "share"))  # Conan writes such files itself.
        copy(self, "LICENSE", self.source_folder, os.path.join(self.package_folder, "licenses"))

    def package_id(self):
        self.info.clear()

    def package_info(self):
        self.cpp_info.set_property("cmake_config_version_compat", "AnyNewerVersion")
        library, kit = self.cpp_info.components["little_raft"], self.cpp_info.components["testing"]
        for component in library, kit:
            component.bindirs, component.libdirs = [], []
        if self.settings.os in ["Linux", "FreeBSD"]:
            library.system_libs = ["pthread"]
        kit.requires = ["little_raft"]
        library.set_property("pkg_config_name", "little_raft")
        kit.set_property("pkg_config_name", "little_raft_testing")

"""Builds raftkit from this checkout for Conan 2: conan create src/cmake/conan --build=missing -s compiler.cppstd=23"""
import pathlib
import re

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import collect_libs, copy
from conan.tools.scm import Version

# Each option's libraries, by the name of their CMake package.
FEATURES: dict[str, dict[str, str]] = {
    "with_service": {"spdlog": "spdlog/[>=1.10 <2]", "yaml-cpp": "yaml-cpp/[>=0.7 <1]"},
    "with_leveldb": {"leveldb": "leveldb/[>=1.23 <2]"},
    "with_prometheus": {"prometheus-cpp": "prometheus-cpp/[>=1 <2]"},
    "with_rocksdb": {"RocksDB": "rocksdb/[>=7.8]"},
}
# In the order in which a linker needs them.
LAYERS = ("testing rocksdb assembly prometheus logging config client typed msgpack runtime transport storage wal sessions tls wire hub "
          "driver core base").split()


class Raftkit(ConanFile):
    name = "raftkit"
    description = "Raft consensus for C++23 with etcd's configuration semantics"
    license = "Apache-2.0"
    package_type = "library"
    settings = "os", "arch", "compiler", "build_type"
    options = {option: [True, False] for option in ("shared", *FEATURES)}
    default_options = {option: option == "with_service" for option in options} | {
        "boost/*:header_only": True,
        "prometheus-cpp/*:with_pull": False,
        "prometheus-cpp/*:with_push": False,
    }

    @property
    def _checkout(self) -> pathlib.Path:
        return pathlib.Path(self.recipe_folder).parents[2]

    def set_version(self) -> None:
        header = (self._checkout / "include/raftkit/version.hpp").read_text()
        self.version = ".".join(re.findall(r"^#define RAFTKIT_VERSION_[A-Z]+ (\d+)$", header, re.MULTILINE))

    def export_sources(self) -> None:
        for pattern in ("CMakeLists.txt", "LICENSE", "README.md", "CHANGELOG.md", "include/*", "src/*", "docs/*", "examples/*"):
            copy(self, pattern, str(self._checkout), self.export_sources_folder, excludes=("build", ".git"))

    def requirements(self) -> None:
        wanted = ["boost/[>=1.74]", "openssl/[>=3 <5]"]
        wanted += [each for option, libraries in FEATURES.items() if self.options.get_safe(option) for each in libraries.values()]
        for reference in wanted:  # raftkit's CMake package looks for each of them.
            self.requires(reference, transitive_headers=True, transitive_libs=True)
        self.requires("nlohmann_json/[>=3.11 <4]", visible=False)
        self.requires("msgpack-cxx/[>=4.1]", visible=False)

    def build_requirements(self) -> None:
        self.tool_requires("cmake/[>=4.4]")

    def validate(self) -> None:
        check_min_cppstd(self, 23)
        if self.settings.compiler == "gcc" and Version(self.settings.compiler.version) < 16:
            raise ConanInvalidConfiguration(f"raftkit needs GCC 16 or newer, but the profile has {self.settings.compiler.version}")

    def layout(self) -> None:
        cmake_layout(self)

    def generate(self) -> None:
        toolchain = CMakeToolchain(self)
        for name in ("BUILD_TESTS", "BUILD_EXAMPLES", "BUILD_BENCHMARKS", "DOXYGEN"):
            toolchain.cache_variables[f"RAFTKIT_{name}"] = False
        for option, libraries in FEATURES.items():
            for package in libraries:
                toolchain.cache_variables[f"CMAKE_DISABLE_FIND_PACKAGE_{package}"] = not self.options.get_safe(option)
        toolchain.generate()
        CMakeDeps(self).generate()

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self) -> None:
        CMake(self).install()
        copy(self, "LICENSE", self.source_folder, f"{self.package_folder}/licenses")

    def package_info(self) -> None:
        # raftkit's own CMake package knows the components, and refuses another Boost or RocksDB.
        self.cpp_info.set_property("cmake_find_mode", "none")
        self.cpp_info.builddirs = ["lib/cmake/raftkit"]
        built = collect_libs(self)
        self.cpp_info.libs = [f"raftkit_{layer}" for layer in LAYERS if f"raftkit_{layer}" in built]
        self.cpp_info.system_libs = ["pthread"]
        if not self.options.shared:
            self.cpp_info.exelinkflags = ["-static-libstdc++", "-static-libgcc", "-rdynamic"]

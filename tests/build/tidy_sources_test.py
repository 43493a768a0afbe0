#!/usr/bin/env python3
"""Checks which files tidy_sources.py chooses, in a small repository. If it chose too few, clang-tidy would pass without them."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
UNIT = "build/joined_unit.cpp"
FILES = {
    ".clang-tidy": "",
    ".gitignore": "build/joined_unit.cpp\n",
    "examples/inner.hpp": "int inner();\n",
    "examples/outer.hpp": '#include "inner.hpp"\n',
    "examples/part.cpp": "int part;\n",
    "examples/program.cpp": '#include "outer.hpp"\n#include "part.cpp"\n',
    "tests/first.cpp": "int first;\n",
    "tests/second.cpp": "int second;\n",
    "tests/must_not_compile/wrong.cpp": "wrong\n",
    UNIT: '#include "tests/first.cpp"\n#include "tests/second.cpp"\n',
}
ALL = ["tests/first.cpp", "tests/second.cpp", "examples/program.cpp"]


class Choice(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        for name, text in FILES.items():
            self.append(name, text)
        (self.root / "tests/build").mkdir()
        for name in "layers.py", "tidy_sources.py":
            shutil.copy(HERE / name, self.root / "tests/build")
        for command in ["init", "-q"], ["add", "."], ["commit", "-q", "--no-gpg-sign", "-m", "Release"]:
            subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *command],
                           cwd=self.root, check=True)

    def append(self, name, text="int more;\n"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / name, "a") as file:
            file.write(text)

    def chosen(self, *commit):
        """The unit is replaced by the sources that remain in it."""
        printed = subprocess.check_output(["tests/build/tidy_sources.py", "build", *commit], cwd=self.root, text=True)
        members = (self.root / UNIT).read_text().replace("#include", "").replace('"', "")
        return printed.replace(UNIT, members).split()

    def test_everything_without_a_commit(self):
        self.assertEqual(self.chosen(), ALL)

    def test_everything_after_a_change_of_the_checks(self):
        self.append(".clang-tidy", "Checks: '*'\n")
        self.assertEqual(self.chosen("HEAD"), ALL)

    def test_changed_and_new_sources(self):
        self.append("tests/second.cpp")
        self.append("tests/new.cpp")
        self.assertEqual(self.chosen("HEAD"), ["tests/second.cpp", "tests/new.cpp"])

    def test_header_that_is_included_indirectly(self):
        self.append("examples/inner.hpp")
        self.assertEqual(self.chosen("HEAD"), ["examples/program.cpp"])

    def test_source_that_another_includes(self):
        self.append("examples/part.cpp")
        self.assertEqual(self.chosen("HEAD"), ["examples/program.cpp"])

    def test_comments_and_deletions_need_no_check(self):
        self.append("tests/first.cpp", "// A remark.\n")
        (self.root / "tests/second.cpp").unlink()
        self.assertEqual(self.chosen("HEAD"), [])


if __name__ == "__main__":
    unittest.main()

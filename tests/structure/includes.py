#!/usr/bin/env python3
"""Fails when a folder includes what lies above it.

A folder may include itself and the folders in the rows below its own. `config`
is for the folders that assemble the program: all others receive a struct of options.
Within a folder, the subfolders of LAYERS may include only those listed before them.
In actors/ that list is complete, and its runtime may not even name a type of a later one.
The API and ctl share only the operations, and include neither each other nor their owner.
The test also fails when a class of METHODS_MAX has too many methods,
or a folder of SMALL_FOLDERS has too many sources and headers.
"""

import collections
import pathlib
import re
import sys
from collections.abc import Sequence

ROWS = [["cli"],
        ["admin"],
        ["server"],
        ["cluster", "rules"],
        ["actors"],
        ["shard", "auth"],
        ["devices"],
        ["config", "storage", "net"],
        ["protocol"],
        ["base"]]
ROW_OF = {folder: number for number, row in enumerate(ROWS) for folder in row}
WITH_CONFIG = ["cli", "admin", "server"]
OWN_FILES = "."  # the files of a folder that are in none of its subfolders
RUNTIME = ["observation", "runtime"]
LAYERS = {"cluster": ["links", "raft", "members"], "rules": ["sql", "connectors", "sinks"],
          "actors": [*RUNTIME, "tenants", "queries", "backup", "options", "quotas", "routing",
                     "feed", "claims", "devices", "streams", "hooks", "rules", "clients", "shards",
                     OWN_FILES, "operations"]}
# What a subfolder of admin/ may include of admin/, besides itself.
ADMIN_PARTS = {"http": [], "operations": [], "move": ["operations"],
               "ctl": ["operations", "move", "http"], "api": ["operations", "move", "http"],
               "downloads": ["operations", "http"]}
NOT_THE_PROGRAM = {"tests", "bench", "build", "packaging"}
SUFFIXES = {".hpp", ".cpp", ".h", ".c"}
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"')
DEFINITION = re.compile(r"^(?:class|struct|enum class) (\w+)[^;{]*\{", re.MULTILINE)
DECLARATION = re.compile(r"\b(?:class|struct|friend) (\w+)\s*[;>*&]")
METHODS_MAX = {("actors", "connection"): 65, ("actors", "session"): 65,
               ("actors", "event_loop"): 30}
SMALL_FOLDERS = ["actors", "admin/operations", "shard"]  # and each folder below them
FILES_MAX = 100


def layer_of(path: Sequence[str]) -> str:
    """The subfolder of a file, from its path components below the repository's root."""
    return path[1] if len(path) > 2 else OWN_FILES


def problem_with(path: tuple[str, ...], included: str) -> str | None:
    """What is wrong with `#include "included"` in the file with these path components."""
    folder = path[0]
    target, _, rest = included.partition("/")
    if not rest or target in {".", ".."}:
        return "is not written from the root of the repository"
    if target not in ROW_OF:
        return f"reaches {target}/, which is none of {', '.join(ROW_OF)}"
    if target == folder:
        layers, own, other = LAYERS.get(folder, []), layer_of(path), layer_of(included.split("/"))
        if own in layers and other in layers[layers.index(own) + 1:]:
            return f"reaches upwards, from {folder}/{own}/ to {folder}/{other}/"
        if folder == "admin" and own in ADMIN_PARTS and other not in [own, *ADMIN_PARTS[own]]:
            return f"reaches {included}, which admin/{own}/ may not use"
    elif target == "config" and folder not in WITH_CONFIG:
        return f"reaches config/, which is for {', '.join(WITH_CONFIG)} alone"
    elif ROW_OF[target] < ROW_OF[folder]:
        return f"reaches upwards, from {folder}/ to {target}/"
    elif ROW_OF[target] == ROW_OF[folder]:
        return f"reaches sideways, from {folder}/ to {target}/"
    return None


def problems(root: pathlib.Path) -> list[str]:
    found = [f"{build_file.parent.name}/ is in no row of the layout"
             for build_file in sorted(root.glob("*/CMakeLists.txt"))
             if build_file.parent.name not in {*ROW_OF, *NOT_THE_PROGRAM}]
    for folder in ROW_OF:
        for file in sorted((root / folder).rglob("*")):
            if file.suffix not in SUFFIXES:
                continue
            lines = file.read_text(encoding="utf-8").splitlines()
            for number, line in enumerate(lines, start=1):
                match = INCLUDE.match(line)
                wrong = match and problem_with(file.relative_to(root).parts, match[1])
                if wrong:
                    found.append(f"{file.relative_to(root)}:{number}: "
                                 f'"{match[1]}" {wrong}')
    return found


def layer_problems(root: pathlib.Path) -> list[str]:
    """The folders of actors/ without a place, and the higher types that its runtime declares."""
    texts = {file.relative_to(root): re.sub(r"//.*", "", file.read_text(encoding="utf-8"))
             for file in sorted((root / "actors").rglob("*")) if file.suffix in SUFFIXES}
    found = [f"actors/{name}/ is not among the layers of actors/"
             for name in sorted({layer_of(file.parts) for file in texts} - {*LAYERS["actors"]})]
    runtime = {file: text for file, text in texts.items() if layer_of(file.parts) in RUNTIME}
    higher = {name for file, text in texts.items() if file not in runtime
              for name in DEFINITION.findall(text)}
    return found + [f"{file}: the runtime declares {name}, which a higher layer defines"
                    for file, text in runtime.items()
                    for name in DECLARATION.findall(text) if name in higher]


def count_methods(folder: pathlib.Path, name: str) -> int:
    """Counts the definitions in sources, with overloads but without the header's inline ones."""
    definition = re.compile(rf"^(?:[^\s/].*[ *&])?{name}::~?\w+\(", re.MULTILINE)
    return sum(len(definition.findall(file.read_text(encoding="utf-8")))
               for file in folder.rglob("*.cpp"))


def large_classes(root: pathlib.Path) -> list[str]:
    return [f"{folder}/: {name} has {count} methods, but may have {most}; "
            "move a subject into a class with its own data"
            for (folder, name), most in METHODS_MAX.items()
            if (count := count_methods(root / folder, name)) > most]


def large_folders(root: pathlib.Path) -> list[str]:
    counts = collections.Counter(file.parent.relative_to(root) for folder in SMALL_FOLDERS
                                 for file in (root / folder).rglob("*") if file.suffix in SUFFIXES)
    return [f"{folder}/ has {count} sources and headers, but may have {FILES_MAX}; "
            "move a subject into a folder with its own README"
            for folder, count in sorted(counts.items()) if count > FILES_MAX]


if __name__ == "__main__":
    tree = pathlib.Path(sys.argv[1])
    wrong = problems(tree) + layer_problems(tree) + large_classes(tree) + large_folders(tree)
    print("\n".join(wrong) or "every folder keeps to those below it")
    sys.exit(1 if wrong else 0)

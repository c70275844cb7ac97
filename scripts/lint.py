#!/usr/bin/env python3
"""Runs clang-tidy over the sources of a build folder, and only over those that
changed since they passed.

A source is checked again when its compile command, .clang-tidy, the version of
clang-tidy, the source itself or one of this repository's headers that it
includes has changed. The sources of a batch that need a check are read together,
without the rest of their batch. Most of the time goes into the libraries'
headers, so the sources of several batches are joined too, if their names allow it.

The static analyzer follows the paths through functions only in sources that
are named or chosen by --since: through all of them it takes hours. A change
of more than ANALYZED_MAX sources, such as a move of folders, therefore gets the
check that all sources get.
"""

import argparse
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
CLANG_TIDY = "clang-tidy-22"
# The commands are GCC's; clang knows neither all of its warnings nor these.
EXTRA = ["--extra-arg=-Wno-unknown-warning-option", "--quiet"]
ANALYZED_MAX = 100
JOINED_LINES_MAX = 8_000
ONLY_GCC = ("-mmemset-strategy=", "-mmemcpy-strategy=", "-fno-ipa-", "--param=",
            "-Winvalid-pch", "-fpch-preprocess")


INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.M)


def flags_of(command: str) -> list[str]:
    """The flags of a compile command, without file names and what only GCC knows."""
    words = shlex.split(command)[1:]
    # Without its precompiled header, a source has to include what it uses.
    for option in {"-o", "-c", "-include"}.intersection(words):
        at = words.index(option)
        del words[at:at + 2]
    return [word for word in words if not word.startswith(ONLY_GCC)]


@functools.cache
def included_by(file: pathlib.Path) -> list[pathlib.Path]:
    """The files of this repository that a file includes directly."""
    return [folder / name for name in INCLUDE.findall(file.read_text(encoding="utf-8"))
            for folder in (ROOT, file.parent) if (folder / name).is_file()]


def dependencies_of(source: pathlib.Path) -> set[pathlib.Path]:
    """The source and all files of this repository that it includes."""
    found, pending = {source}, [source]
    while pending:
        new = set(included_by(pending.pop())) - found
        found |= new
        pending += new
    return found


def sources_of(entry: dict[str, str], build: pathlib.Path) -> list[pathlib.Path]:
    """The sources of this repository that a compile command reads."""
    file = pathlib.Path(entry["file"])
    if file.name.endswith(".batch.cpp"):
        return included_by(file)
    return [] if file.is_relative_to(build) else [file]


def without_folders(source: str) -> tuple[list[str], str]:
    """What stays the same when the headers that a source includes are moved."""
    return (sorted(pathlib.PurePath(x).name for x in INCLUDE.findall(source)),
            INCLUDE.sub("", source))


def changed_since(commit: str) -> set[pathlib.Path]:
    """Our files that differ from a commit in more than their place and that of
    their headers, committed or not."""
    def git(*words: str) -> list[str]:
        return subprocess.run(["git", "-C", str(ROOT), *words], check=True,
                              stdout=subprocess.PIPE,
                              text=True).stdout.split("\0")
    # Fields with -z: status, then one path, or two of a file that has moved.
    fields = iter(git("diff", "--name-status", "-M", "-z", commit))
    found = git("ls-files", "--others", "--exclude-standard", "-z")
    for status in fields:
        if not status:
            continue
        former = next(fields)
        path = next(fields) if status.startswith(("R", "C")) else former
        if status[0] in "AD" or (path.endswith((".cpp", ".hpp", ".c", ".h")) and without_folders(
                git("show", f"{commit}:{former}")[0]) != without_folders(
                    (ROOT / path).read_text(encoding="utf-8"))):
            found.append(path)
    return {ROOT / path for path in found if path}


def sources_for(changed: set[pathlib.Path],
                includes: dict[pathlib.Path, set[pathlib.Path]]
                ) -> set[pathlib.Path]:
    """Sources that show each changed file to the linter once: itself, or for a
    header its own source, or else the first that includes it."""
    chosen = changed & includes.keys()
    for header in sorted(changed - includes.keys()):
        users = sorted(s for s, files in includes.items() if header in files)
        own = [s for s in users if s.stem == header.stem]
        if users and not chosen.intersection(users):
            chosen.add((own or users)[0])
    return chosen


def digest(seed: bytes, flags: list[str], files: set[pathlib.Path]) -> str:
    sum_ = hashlib.sha256(seed)
    sum_.update(repr(flags).encode())
    for file in sorted(files):
        sum_.update(str(file.relative_to(ROOT)).encode() + b"\0")
        sum_.update(file.read_bytes() if file.exists() else b"gone")
    return sum_.hexdigest()


# Of a source that a joined one includes: findings as of a header's, and it may
# well be included.
FOLDERS = "|".join(sorted(p.parent.name for p in ROOT.glob("*/CMakeLists.txt")
                          if p.parent.name != "build"))
JOINED = [f"--header-filter=/({FOLDERS})/([^/]+/)*[^/]+\\.([hc]pp|c)$",
          "--checks=-bugprone-suspicious-include"]


def check(folder: pathlib.Path, files: list[pathlib.Path], flags: list[str],
          analyzes: bool, options: list[str] = JOINED) -> tuple[bool, str]:
    """Whether the sources pass, which are compiled alike, and the findings."""
    # Two targets may compile the same source with different flags.
    name = hashlib.sha256(repr((files, flags)).encode()).hexdigest()[:16]
    # Under any other name clang's analyzer passes over what a file includes.
    joined = folder / f"{'UnifiedSource' if analyzes else ''}{name}{files[0].suffix}"
    joined.write_text("".join(f'#include "{file}"\n' for file in files))
    try:
        done = subprocess.run(
            [CLANG_TIDY, *EXTRA, *options, str(joined), "--", *flags],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    finally:
        joined.unlink()
    return done.returncode == 0, done.stdout or done.stderr if done.returncode else ""


Batches = list[list[pathlib.Path]]
ONLY_COMPILES = ["--checks=-*,misc-unused-alias-decls"]


def join_batches(batches: list[tuple[list[str], list[pathlib.Path]]]
                 ) -> list[tuple[list[str], Batches]]:
    """Gathers the batches whose flags differ only in how they are optimized."""
    joined: list[tuple[list[str], Batches]] = []
    last: dict[tuple[str, ...], Batches] = {}
    for flags, files in batches:
        key = (files[0].suffix, *(x for x in flags if not x.startswith(("-O", "-f", "-Wno-"))))
        together = [x for batch in (*last.get(key, ()), files) for x in batch]
        if key not in last or len(set(together)) < len(together) or sum(
                x.read_bytes().count(b"\n") for x in together) > JOINED_LINES_MAX:
            last[key] = []
            joined.append((flags, last[key]))
        last[key].append(files)
    return joined


def check_batches(folder: pathlib.Path, batches: Batches, flags: list[str],
                  analyzes: bool) -> list[tuple[list[pathlib.Path], bool, str]]:
    """Checks them together, or in halves if they do not compile together."""
    files = [x for batch in batches for x in batch]
    if len(batches) == 1 or check(folder, files, flags, False, ONLY_COMPILES)[0]:
        return [(files, *check(folder, files, flags, analyzes))]
    middle = len(batches) // 2
    return [result for half in (batches[:middle], batches[middle:])
            for result in check_batches(folder, half, flags, analyzes)]


def unseen(report: str, seen: set[str]) -> str:
    """The report without what another source has said of the same header."""
    parts = re.split(r"(?m)^(?=\S+:\d+:\d+: (?:error|warning):)", report)
    fresh = [p for p in parts if p.strip() and p not in seen]
    seen.update(fresh)
    return "".join(fresh)


def main() -> int:
    options = argparse.ArgumentParser(description=__doc__)
    options.add_argument("--build", type=pathlib.Path, required=True)
    options.add_argument("--jobs", type=int, default=os.cpu_count())
    options.add_argument("--since", metavar="COMMIT",
                         help="only what has changed since then")
    options.add_argument("files", nargs="*", type=pathlib.Path,
                         help="only what is, or includes, one of these")
    args = options.parse_args()
    build = args.build.resolve()
    wanted = {f.resolve() for f in args.files}

    version = subprocess.run([CLANG_TIDY, "--version"], check=True,
                             stdout=subprocess.PIPE).stdout
    passed = ROOT / "build" / "lint" / "passed"
    passed.mkdir(parents=True, exist_ok=True)

    entries = json.loads((build / "compile_commands.json").read_text())
    batches = [(flags_of(entry["command"]), sources_of(entry, build)) for entry in entries]
    dependencies = {source: dependencies_of(source)
                    for _, sources in batches for source in sources}
    if args.since:
        wanted |= sources_for(changed_since(args.since), dependencies)
        if not wanted:
            print(f"lint: no source has changed since {args.since}")
            return 0
    analyzes = 0 < len(wanted) <= ANALYZED_MAX
    seed = (version + (ROOT / ".clang-tidy").read_bytes() + repr(EXTRA).encode()
            + (b"analyzed" if analyzes else b""))
    work, unchanged = {}, 0
    for flags, sources in batches:
        for file in sources:
            inputs = dependencies[file]
            if wanted and not wanted.intersection([file] if args.since else inputs):
                continue
            stamp = passed / digest(seed, flags, inputs)
            if stamp.exists():
                stamp.touch()
                unchanged += 1
            else:
                work[file] = stamp
    print(f"lint: {len(work)} to check, {unchanged} unchanged", flush=True)

    failed = checked = 0
    seen: set[str] = set()
    joined = passed.parent / "joined"
    joined.mkdir(exist_ok=True)
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        due = [(flags, files) for flags, sources in batches
               if (files := [file for file in sources if file in work])]
        running = [pool.submit(check_batches, joined, some, flags, analyzes)
                   for flags, some in join_batches(due)]
        for files, good, report in (result for one in concurrent.futures.as_completed(running)
                                    for result in one.result()):
            checked += len(files)
            if good:
                for file in files:
                    work[file].touch()
            else:
                failed += 1
            names = " ".join(str(f.relative_to(ROOT)) for f in files)
            print(f"[{checked}/{len(work)}] {'ok    ' if good else 'FAILED'} "
                  f"{names}", flush=True)
            print(unseen(report, seen), end="", flush=True)

    month_ago = time.time() - 30 * 24 * 3600
    for stamp in passed.iterdir():
        if stamp.stat().st_mtime < month_ago:
            stamp.unlink()
    if failed:
        print(f"lint: {failed} groups of sources have findings")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

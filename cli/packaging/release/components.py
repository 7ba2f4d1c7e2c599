"""Lists the libraries in the self-contained programs, from the files that the linker has read."""
import os
import sys
from pathlib import Path
from typing import Iterable, List, NamedTuple

from archives import SOURCE, VERSION, Entry, Files, execute, read_file

# By Debian source package. A library that is missing here stops the release.
LICENSES = {
    "bzip2": "bzip2-1.0.6",
    "gcc": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "glibc": "LGPL-2.1-or-later",
    "gsasl": "LGPL-2.1-or-later",
    "libbsd": "BSD-3-Clause AND ISC AND MIT",
    "libedit": "BSD-3-Clause",
    "libgssglue": "BSD-3-Clause AND MIT",
    "libidn": "LGPL-3.0-or-later",
    "libmd": "BSD-3-Clause",
    "libntlm": "LGPL-2.1-or-later",
    "libuv1": "MIT",
    "libzstd": "BSD-3-Clause",
    "lua5.4": "MIT",
    "lz4": "BSD-2-Clause",
    "msgpack-c": "BSL-1.0",
    "ncurses": "X11",
    "openssl": "Apache-2.0",
    "rocksdb": "Apache-2.0",
    "snappy": "BSD-3-Clause",
    "xxhash": "BSD-2-Clause",
    "zlib": "Zlib",
}
LICENSE_TEXTS = ("Apache-2.0", "GPL-2", "GPL-3", "LGPL-2.1", "LGPL-3")

NOTICE = """\
Tidelock {version} is licensed under Apache-2.0 (LICENSE). Its self-contained programs for
{machine} include the following libraries, unmodified from Debian's packages. The directory
licenses has their copyright notices and license texts.

{table}

You may modify the libraries under the LGPL, link the programs with your versions, and reverse
engineer the programs to debug those modifications. The release's file
tidelock-{version}-relink-{machine}.tar.gz has the programs' object files and the script link.sh.
On Debian, this command of that archive downloads the exact sources of the LGPL libraries:

  sh sysroot.sh sources DIR {sources}

`dpkg-source -x NAME.dsc` unpacks a source. Debian's snapshot archive keeps the versions that have
been replaced. Anyone who distributes the programs must also offer the objects and these sources.
"""


class Component(NamedTuple):
    source: str
    version: str
    package: str

    @property
    def license(self) -> str:
        name = "gcc" if self.source.startswith("gcc-") else self.source
        if name not in LICENSES:
            sys.exit(f"the license of {name} is unknown: review it, and add it to {__file__}")
        return LICENSES[name]


def linked(inputs: Iterable[str], sysroot: Path) -> List[Component]:
    """The packages in `sysroot` that own the archives among the linker's `inputs`."""
    query = ("dpkg-query", f"--admindir={sysroot}/var/lib/dpkg")
    archives = {Path(os.path.realpath(name)) for name in inputs if name.endswith(".a")}
    archives.add(sysroot / "usr/include/xxhash.h")  # this library is compiled from its header
    foreign = [str(path) for path in archives if sysroot not in path.parents]
    if foreign:
        sys.exit(f"the linker took {', '.join(foreign)} from outside {sysroot}")
    owners = execute(*query, "--search", *(f"/{path.relative_to(sysroot)}" for path in archives))
    rows = execute(*query, "--show", "-f", "${source:Package} ${source:Version} ${Package}\n",
                   *{line.split(": ")[0] for line in owners.splitlines()})
    by_source = {row.split()[0]: Component(*row.split()) for row in sorted(rows.splitlines())}
    return list(by_source.values())


def lgpl_sources(components: List[Component]) -> List[str]:
    return sorted({f"{c.source}={c.version}" for c in components if c.license.startswith("LGPL")})


def notices(components: List[Component], machine: str, sysroot: Path) -> Files:
    """The files that accompany every copy of the programs."""
    table = "\n".join(f"  {c.source:12}{c.version:28}{c.license}" for c in components)
    text = NOTICE.format(version=VERSION, machine=machine, table=table,
                         sources=" ".join(lgpl_sources(components)))
    files = {"COMPONENTS.txt": Entry(text.encode()), "LICENSE": read_file(SOURCE / "LICENSE")}
    for c in components:
        files[f"licenses/{c.source}.txt"] = read_file(
            sysroot / "usr/share/doc" / c.package / "copyright")
    for name in LICENSE_TEXTS:
        files[f"licenses/{name}"] = read_file(Path("/usr/share/common-licenses", name))
    return files

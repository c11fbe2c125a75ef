# SPDX-License-Identifier: BSD-3-Clause
"""Runs a program with another TLS backend of libcurl."""
import re
import subprocess


def shim(library, program, folder):
    """Builds a preload that sends relaycall's calls to another libcurl, whose symbols have other versions."""
    names = re.findall(r"\bcurl_\w+", subprocess.check_output(["nm", "-Du", program], text=True))
    lines = ["#include <dlfcn.h>", f"__attribute__((used)) static void *real[{len(names)}];"]
    lines += [f'__asm__(".text; .globl {name}; {name}: jmp *real+{8 * n}(%rip)");' for n, name in enumerate(names)]
    lines += ["__attribute__((constructor)) static void load(void) {",
              f'void *library = dlopen("{library}", RTLD_NOW | RTLD_DEEPBIND);',
              *(f'real[{n}] = dlsym(library, "{name}");' for n, name in enumerate(names)), "}"]
    path = folder / "shim.so"
    subprocess.run(["gcc", "-O1", "-shared", "-fPIC", "-xc", "-", "-o", path], input="\n".join(lines), text=True, check=True)
    return str(path)

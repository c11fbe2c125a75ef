# SPDX-License-Identifier: BSD-3-Clause
"""Reads a test's output: did a program crash, was the failure a mere timeout, and which parts were skipped?"""
import re

CLIENT_CRASH = re.compile(r"^lab: a client has crashed.*", re.M)  # from lab.report_crash()
CRASH = re.compile(r"ended by itself|a sanitizer has reported|(ERROR|WARNING): \w+Sanitizer|runtime error:"
                   r"|Segmentation fault|Aborted|Bad system call|SIG(SEGV|ABRT|BUS|ILL|FPE|SYS)\b"
                   r"|(saw|exit|returncode=) ?-(4|6|7|8|11|31)\b")
# A failure reaches to the next result, because it may quote a program's lines.
FAILURE = re.compile(r"^(?:FAIL|[\w.]*(?:Error|Silence|Expired):|lab: gave up).*?"
                     r"(?=^(?:ok |FAIL|lab: |----|\d+ of \d+ \w+ failed)|\Z)", re.M | re.S)
TIMEOUT = re.compile(r"(?:waited [\d.]+ s for|gave up waiting for) [^:\n]*|\b(?:no [^:\n]*|none) within [\d.]+ s|timed out after")
MESSAGE = re.compile(r"\b(text|message|letter|receipt)s?\b", re.I)
SKIPPED_PART = re.compile(r"^(?:(?!\[)(.+)\n)?\[  SKIPPED \] (\w+)$", re.M)  # cmocka's line, after the reason


def is_mere_timeout(output, expired):
    """Returns True if each failure is a wait that ran out, and none waited for a message. expired: the runner ended the test."""
    faults = [fault for failure in FAILURE.findall(output) for fault in failure.split("  -- ")[1:] or [failure]]
    waits = [TIMEOUT.search(fault) for fault in faults]
    return bool(faults or expired) and not CRASH.search(output) and all(wait and not MESSAGE.search(wait[0]) for wait in waits)


def skipped_parts(output):
    """Returns {name: reason} of the parts that a passing test has skipped."""
    parts = {}
    for reason, name in SKIPPED_PART.findall(output):
        parts.setdefault(name, reason)
    return parts

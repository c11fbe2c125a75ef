# SPDX-License-Identifier: BSD-3-Clause
"""What the scenarios share: they start servers and generators, and search for rates. perf/README.md lists the modules."""

# SPDX-License-Identifier: BSD-3-Clause
"""What perf/run makes of the results. The same files give the same bytes.

    reading    reads and checks results, targets and the rows of the pages
    origin     tells which machine and commit a result is from
    judging    tells whether a figure is valid, and whether it meets its target
    tables     makes the summary for a terminal, TABLE.md and MATRIX.md
    plot       makes plot.svg
    pages      makes the figures of README.md and docs/operators/performance.md
"""

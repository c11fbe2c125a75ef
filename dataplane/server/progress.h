// SPDX-License-Identifier: BSD-3-Clause
// Reports slow steps of the dataplane's start to the log and the service manager. A step can take
// long, for example while the kernel removes other interfaces. Only the main lcore calls these
// functions.
#pragma once

enum { PROGRESS_SAY_MS = 5000 };

// Starts the reporting thread. It reports a step that has lasted PROGRESS_SAY_MS, and repeats the
// report at that interval.
void progress_begin(void);
// Names the current step, for example "opening port af_xdp:eth0". Copies the text.
void progress_step(const char *step);
// Stops reporting. Call it before the process drops its privileges. It is safe to call without
// progress_begin.
void progress_end(void);

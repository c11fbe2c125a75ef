// SPDX-License-Identifier: BSD-3-Clause
// Reports slow steps of the dataplane's start to the log and the service manager. A step can take
// long, for example while the kernel removes other interfaces. Only the main lcore calls these
// functions.
#pragma once

enum { PROGRESS_SAY_MS = 5000 };

// Starts the reports. While a step is slow, its name is reported every PROGRESS_SAY_MS.
void progress_begin(void);
// Names the current step, for example "opening port af_xdp:eth0". Copies the text.
void progress_step(const char *step);
// Stops reporting. Call it before the process drops its privileges. It is safe to call without
// progress_begin.
void progress_end(void);

// SPDX-License-Identifier: BSD-3-Clause
// The watchdog ends a dataplane that hangs, so that the next one can take over its calls.
//
// Under systemd, the unit's WatchdogSec= does that. Another supervisor sets WATCHDOG_USEC without
// NOTIFY_SOCKET. A timer of the kernel then sends SIGKILL, which needs no working thread.
//
// Main lcore.
#pragma once

// Starts or restarts the watchdog's time.
void watchdog_feed(void);
// Stops the timer, because wiping large tables at the end may take longer.
void watchdog_stop(void);

// SPDX-License-Identifier: BSD-3-Clause
// The watchdog ends a daemon that hangs, so that its supervisor starts a new one.
//
// Under systemd, the unit's WatchdogSec= ends the daemon. Other supervisors set WATCHDOG_USEC
// without NOTIFY_SOCKET. A kernel timer then sends SIGKILL, which works even if all threads hang.
#pragma once

// ---- the main thread ----

// Starts or restarts the watchdog's timeout. Does nothing if another thread has missed its
// watchdog_check_in.
void watchdog_feed(void);
// Stops the kernel's watchdog timer at shutdown, because wiping large tables may take longer than
// the timeout.
void watchdog_stop(void);
// Suspends systemd's watchdog and the kernel timer until the next watchdog_feed, for work that has
// no time limit.
void watchdog_pause(void);

// ---- other threads ----

// Reports that the calling thread is alive. From then on, the thread must call this regularly, or
// call watchdog_check_out.
void watchdog_check_in(void);
// Stops monitoring the calling thread. Call it before the thread ends, or waits without a timeout.
void watchdog_check_out(void);

// SPDX-License-Identifier: BSD-3-Clause
// The watchdog ends a daemon that hangs, so that its supervisor starts a new one.
//
// Under systemd, the unit's WatchdogSec= ends the daemon. Another supervisor sets the environment
// variable WATCHDOG_USEC, and leaves NOTIFY_SOCKET unset. The daemon then arms a kernel timer that
// sends it SIGKILL, which works even if all threads hang.
#pragma once

// ---- the main thread ----

// Starts or restarts the watchdog's timeout. If a monitored thread has not called watchdog_check_in
// in time, it does nothing, so that the timeout expires.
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

// SPDX-License-Identifier: BSD-3-Clause
// The watchdog kills a daemon that hangs, so that its supervisor starts a new one.
//
// Under systemd, the daemon uses systemd's watchdog (WatchdogSec=). Without systemd, the daemon
// arms a kernel timer that sends it SIGKILL, which works even if all threads hang. To select the
// timer, the supervisor sets the environment variable WATCHDOG_USEC and leaves NOTIFY_SOCKET unset.
//
// The main thread calls watchdog_feed regularly. Other threads can ask to be monitored too, by
// calling watchdog_check_in regularly.
#pragma once

// ---- the main thread ----

// Starts or restarts the watchdog's timeout, but only if every monitored thread has called
// watchdog_check_in since the last restart. So a hang in any of these threads kills the daemon too.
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

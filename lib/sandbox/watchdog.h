// SPDX-License-Identifier: BSD-3-Clause
// The watchdog ends a daemon that hangs, so that its supervisor starts a new one.
//
// Under systemd, the unit's WatchdogSec= does that. Another supervisor sets WATCHDOG_USEC without
// NOTIFY_SOCKET. A timer of the kernel then sends SIGKILL, which needs no working thread.
#pragma once

// ---- the main thread ----

// Starts or restarts the watchdog's time, unless another thread has failed to check in.
void watchdog_feed(void);
// Stops the kernel's timer, because wiping large tables at the end may take longer.
void watchdog_stop(void);
// Stops both kinds of watchdog until the next feeding, for work that has no time limit.
void watchdog_pause(void);

// ---- other threads ----

// Shows that the calling thread works. From then on it must check in again, or check out.
void watchdog_check_in(void);
// Frees the calling thread from checking in, before it ends or waits without a timeout.
void watchdog_check_out(void);

// SPDX-License-Identifier: BSD-3-Clause
// Chooses the advice in a message for the operator, which depends on whether the relay runs under
// systemd or in its container image. The container has no systemd. There, the supervisor
// blindrelay-node restarts each daemon that ends, and the container engine keeps the log.
#pragma once

#include <errno.h>
#include <stdlib.h>

// Returns true inside the container. It reads an environment variable that the image sets, so it
// also works under `docker exec`.
static inline bool advice_in_container(void)
{
	return getenv("BLINDRELAY_CONTAINER") != NULL;
}

// Picks the first text on a host with systemd, and the second text in the container.
#define ADVICE(with_systemd, in_container) (advice_in_container() ? (in_container) : (with_systemd))

// Picks the advice to print when a daemon is down or has logged an error. The result is
// `with_systemd` under systemd, and "see the container's log" in the container.
#define ADVICE_OR_LOG(with_systemd) ADVICE(with_systemd, "see the container's log")

// Picks the words to append if a daemon cannot write to a folder. `error` is the errno. The units
// make all folders but the defaults read-only, whatever their owner and mode.
#define ADVICE_READ_ONLY(error, daemon)                                                            \
	((error) != EROFS ? ""                                                                     \
			  : ADVICE("; its unit also needs that folder in ReadWritePaths= "         \
				   "(systemctl edit " daemon ", then restart it)",                 \
				    "; the container needs a writable volume there"))

// Picks the command that restarts a daemon.
#define ADVICE_RESTART(daemon) ADVICE("systemctl restart " daemon, "pkill -f ^" daemon)

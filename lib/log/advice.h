// SPDX-License-Identifier: BSD-3-Clause
// Chooses the advice in a message for the operator. The container has no systemd: blindrelay-node
// starts each daemon that ends, and the engine has the log.
#pragma once

#include <stdbool.h>
#include <stdlib.h>

// Reads a variable that the image sets, so `docker exec` has it too.
static inline bool advice_in_container(void)
{
	return getenv("BLINDRELAY_CONTAINER") != NULL;
}

// Picks one of two texts.
#define ADVICE(with_systemd, in_container) (advice_in_container() ? (in_container) : (with_systemd))

// Picks the advice for a daemon that does not run, or that has logged a fault.
#define ADVICE_OR_LOG(with_systemd) ADVICE(with_systemd, "see the container's log")

// Picks the command that restarts a daemon.
#define ADVICE_RESTART(daemon) ADVICE("systemctl restart " daemon, "pkill -f ^" daemon)

// SPDX-License-Identifier: BSD-3-Clause
// The accounts of relay-front and relay-services. A socket for one of these daemons admits its
// account, root, and the user of the socket's own process. Only the main thread calls this,
// because getpwnam is not reentrant.
#pragma once

#include <sys/types.h>

// Returns the id of this account. If the machine lacks it, returns that of root, so the socket
// admits no further user. A shared account, such as nobody, would give other programs the keys.
[[nodiscard]] uid_t daemon_user_id(const char *name);

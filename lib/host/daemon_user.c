// SPDX-License-Identifier: BSD-3-Clause
// See daemon_user.h.
#include "lib/host/daemon_user.h"

#include <pwd.h>

uid_t daemon_user_id(const char *name)
{
	const struct passwd *user = getpwnam(name);
	return user ? user->pw_uid : 0;
}

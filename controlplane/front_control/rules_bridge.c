// SPDX-License-Identifier: BSD-3-Clause
// See rules_bridge.h.
#include "controlplane/front_control/rules_bridge.h"

#include "lib/file/file.h"
#include "lib/host/descriptors.h"

#include <sys/mman.h>

void rules_bridge_send(const struct service_rules *rules, int to, uint64_t *sent)
{
	const uint32_t type = CONTROL_RULES;
	const int fd = *sent != rules->version ? memfd_create("rules", MFD_CLOEXEC) : -1;
	if (fd < 0)
		return;
	if (file_write(fd, rules->list, rules->count * sizeof(*rules->list)) == 0 &&
		descriptors_send(to, &type, sizeof(type), &fd, 1) == 0)
		*sent = rules->version;
	close(fd);
}

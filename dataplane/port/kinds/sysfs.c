// SPDX-License-Identifier: BSD-3-Clause
// See sysfs.h.

#include "dataplane/port/kinds/sysfs.h"

#include "lib/host/interface.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>

static glob_t find(const char *folder, const char *name, const char *below)
{
	char pattern[128];
	glob_t paths = {};
	snprintf(pattern, sizeof(pattern), "/sys/%s/%.32s%s", folder, name, below);
	glob(pattern, GLOB_BRACE, nullptr, &paths);
	return paths;
}

bool sysfs_has(const char *folder, const char *name, const char *below)
{
	glob_t paths = find(folder, name, below);
	const bool found = paths.gl_pathc > 0;
	globfree(&paths);
	return found;
}

// In the mode switchdev, a NIC also has an interface for each virtual function. So a member of a
// bond goes first.
bool sysfs_interface(const char *address, struct interface_facts *out)
{
	glob_t paths = find("bus/pci/devices", address, "/{,virtio*/}net/*");
	struct interface_facts facts;
	bool found = false;
	for (size_t i = 0; i < paths.gl_pathc && !(found && interface_is_bonded(out)); i++) {
		if (interface_link_facts(strrchr(paths.gl_pathv[i], '/') + 1, &facts) == 0 &&
			(!found || interface_is_bonded(&facts))) {
			*out = facts;
			found = true;
		}
	}
	globfree(&paths);
	return found;
}

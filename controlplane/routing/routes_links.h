// SPDX-License-Identifier: BSD-3-Clause
// The kernel's links, which of them the dataplane can send out of, and what it was told of these.
// No I/O; a part of routes_mirror.
#pragma once

#include "controlplane/routing/routes_prefixes.h"

struct routes_links;

struct routes_links *routes_links_create(void);
void routes_links_free(struct routes_links *links);

// False without memory: the kernel's links have to be read again. *flapped: it went down or came
// up.
bool routes_links_apply(
	struct routes_links *links, const struct routes_link *link, bool gone, bool *flapped);
// Around a dump; what was not seen between both is gone.
void routes_links_dump_begin(struct routes_links *links);
void routes_links_dump_end(struct routes_links *links);

// Names of the interfaces that are the dataplane's ports.
void routes_links_ports(
	struct routes_links *links, const char (*names)[ROUTES_NAME_SIZE], size_t count);
// Decides anew which links matter: ports, their bonds, and 802.1Q interfaces on either. True:
// others than before.
bool routes_links_judge(struct routes_links *links);
// Whether one does; context: the links, as struct routes_output has it.
bool routes_links_matter(void *context, uint32_t ifindex);
// Whether one does and is up.
bool routes_links_up(const struct routes_links *links, uint32_t ifindex);
bool routes_links_in_vrf(const struct routes_links *links, uint32_t ifindex);
// Whether the kernel has an interface of this name, and it is up.
bool routes_links_port_up(struct routes_links *links, const char *name);
// Whether it is set up, with or without a carrier.
bool routes_links_port_enabled(struct routes_links *links, const char *name);

// A new dataplane knows nothing.
void routes_links_forget_sent(struct routes_links *links);
// Emits what differs from what was sent: new ones before what needs them, and those that are gone
// (deletes) after it. False: output had no room.
bool routes_links_flush(
	struct routes_links *links, const struct routes_output *output, bool deletes);
// All of that got through.
void routes_links_flushed(struct routes_links *links);

// The dataplane had no room for it: it is offered again after routes_links_retry.
void routes_links_refused(struct routes_links *links, uint32_t ifindex);
void routes_links_retry(struct routes_links *links);

// That the dataplane was told, and that it refused.
size_t routes_links_count(const struct routes_links *links);
size_t routes_links_refused_count(const struct routes_links *links);

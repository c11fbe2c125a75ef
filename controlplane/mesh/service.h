// SPDX-License-Identifier: BSD-3-Clause
// What the service's own files share: its state, and what it tells of other relays.
#pragma once

#include "controlplane/admin/admin.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/mesh/mesh.h"
#include "controlplane/service.h"

// The file with relays that are known for long, <state>/mesh.book.
struct mesh_file {
	int fd; // -1: there is none
	uint64_t next_ms;
	char trouble[NODE_KEY_TEXT_SIZE]; // why the book is not kept; empty: it is
};

struct mesh {
	struct service_context *context;
	struct mesh_core *core;
	bool has_key;     // and a CPU that can use it
	bool awaits_home; // the core has not been told of the connection to the dataplane
	struct mesh_file file;
};

// ---- file.c ----

// Opens the file, or makes it, while that is still possible, and gives it to the core.
void mesh_file_open(struct mesh *mesh);
// Writes it when that is due, or `now`.
void mesh_file_tick(struct mesh *mesh, bool now);
void mesh_file_close(struct mesh *mesh);

// ---- peers.c ----

// Tells what the core knows of each relay, and what the dataplane counts of its trunk.
void mesh_peers(void *self, const struct admin_request *request, struct admin_reply *reply);
// Tells what this relay knows of the mesh. Answers with a table, or with the struct of ADMIN_MESH.
void mesh_tell(void *self, const struct admin_request *request, struct admin_reply *reply);
// Configured relays that have had no trunk for a while.
void mesh_warn_peers(const struct mesh *mesh, struct warnings *warnings);
// Writes the series about keys that two relays use.
void mesh_write_series(const void *self, FILE *out);

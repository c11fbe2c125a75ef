// SPDX-License-Identifier: BSD-3-Clause
// A relay of sim-mesh that has clients: the real core of controlplane/registration, and pairs of
// handles as the dataplane keeps them, played from dataplane/api. One end of each pair is a
// client's, the other one lies in the trunk to another relay.
#pragma once

#include "controlplane/registration/private.h"
#include "tests/sim/mesh_sim.h"

enum { PAIRS = 64 };

struct pair {
	bool live;
	uint8_t near;        // the client's end: 0 the caller's, 1 the callee's
	uint16_t generation; // of both handles
	uint8_t open_id[NATIVE_OPEN_ID_SIZE], key[NATIVE_PATH_KEY_SIZE];
	struct net_endpoint client;
	struct api_trunk_place far; // far_handle: zeros until it is known
	uint64_t instance;          // of the other relay's dataplane
	uint64_t heard_ms[2];       // the client, the other relay
	uint32_t lifetime_ms;
};

struct registrar {
	struct node *node;
	struct registration_core *core; // NULL: no control plane runs
	struct pair pairs[PAIRS];
	uint32_t requests;
	uint64_t order;
	unsigned life;
};

extern struct registrar *registrars;
extern unsigned registrar_count;

// ---- a client's side; false: there is no such pair ----

void registrar_punt(struct registrar *registrar, const struct net_endpoint *from,
	const uint8_t *message, size_t size);
bool registrar_says(struct registrar *registrar, const struct native_handle *handle,
	const void *word, size_t size);
bool registrar_keeps(struct registrar *registrar, const struct native_handle *handle);
void registrar_closes(struct registrar *registrar, const struct native_handle *handle);
struct pair *registrar_pair_of(struct registrar *registrar, const uint8_t *open_id);
void registrar_look(struct registrar *registrar); // ends silent pairs

// ---- mesh_calls.c: what clients get ----

void client_hears(const struct net_endpoint *client, const uint8_t *message, size_t size);
void client_gets(const struct net_endpoint *client, const uint8_t *word, size_t size);
// To all devices of an address. False: there is none here.
bool client_invited(const struct registrar *registrar, const uint8_t *address,
	const uint8_t *message, size_t size);

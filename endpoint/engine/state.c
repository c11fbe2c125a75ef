// SPDX-License-Identifier: BSD-3-Clause
// See state.h.
#include "endpoint/engine/state.h"

#include "endpoint/contact/app.h"

void state_open(struct state *state, const struct br_storage *storage, record_changed_fn *changed)
{
	*state = (struct state){.contacts = {.storage = storage, .changed = changed}};
}

void state_close(struct state *state)
{
	contacts_store_clear(&state->contacts);
}

int state_load_identity(struct state *state, uint64_t app, unsigned flags, struct identity *out,
	char error[IDENTITY_ERROR_SIZE])
{
	const struct br_storage *storage = state->contacts.storage;
	record_changed_fn *changed = state->contacts.changed;
	const bool as_stored = (flags & STATE_AS_STORED) != 0;
	const bool kept = changed != NULL && !changed(storage->context, "identity") &&
			  state->is_checked &&
			  (app == 0 || app == app_tag(state->card.peer.namespace_id));
	bool made = false;

	if (kept && (flags & STATE_SEEDS) == 0)
		return STATE_KEPT;
	const int result = as_stored ? identity_read(out, storage, error)
				     : identity_load_app(out, storage, app, &made, error);
	if (result == 0 && kept && !made)
		return STATE_KEPT;
	state->is_checked = result == 0 && !as_stored;
	if (result != 0)
		return result;
	identity_contact(out, &state->card);
	state->is_further = out->devices.is_further;
	state->has_devices = devices_are_several(&out->devices);
	return made ? STATE_MADE : STATE_READ;
}

bool state_has_devices(struct state *state)
{
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;
	const int source = state_load_identity(state, 0, STATE_AS_STORED, &identity, error);

	identity_wipe(&identity);
	return source >= 0 && state->has_devices;
}

// SPDX-License-Identifier: BSD-3-Clause
// See admission.h.
#include "endpoint/client/base/admission.h"

#include "endpoint/account/trust.h"

#include <sodium.h>

#include <string.h>

static void report_changed(struct operation *op, const char *what,
	const struct contacts_entry *entry, const uint8_t *identity_key)
{
	struct reason why;

	contacts_explain(entry, identity_key, &why);
	operation_emit_reason(op, BR_IDENTITY_CHANGED,
		json_pack(
			"{s:s,s:o}", "name", entry->name, "identity_key", event_key(identity_key)),
		REASON_FROM(why, REFUSED_CHANGED, what));
}

enum phone_trust admission_of_caller(struct operation *op, const struct contacts *contacts,
	const uint8_t *identity_key, const struct endpoint_peer *from)
{
	const struct contacts_entry *entry;
	const enum trust trust = trust_check(contacts, identity_key, from,
		op->settings.known_only ? TRUST_KNOWN_ONLY : 0, &entry);

	if (trust == TRUST_CHANGED)
		report_changed(op, "call", entry, identity_key);
	if (!trust_admits(trust))
		return PHONE_REFUSED;
	return trust == TRUST_CONTACT ? PHONE_KNOWN : PHONE_STRANGER;
}

static void note_hybrid(
	struct operation *op, const struct contacts *contacts, const uint8_t *identity_key)
{
	const struct contacts_entry *entry = contacts_find_identity(contacts, identity_key);
	struct reason why;

	if (entry != NULL && !entry->hybrid &&
		contacts_note_hybrid(op->contacts, identity_key, &why) != 0)
		operation_warn(op, why);
}

static bool admits(struct operation *op, const uint8_t *identity_key,
	const struct endpoint_peer *from, unsigned flags)
{
	const struct contacts_entry *entry;
	const struct contacts *contacts;

	if (operation_contacts(op, &contacts) != BR_OK)
		return false;
	flags |= op->settings.known_only ? TRUST_KNOWN_ONLY : 0;
	const enum trust trust = trust_check(contacts, identity_key, from, flags, &entry);
	if (trust == TRUST_CHANGED) {
		report_changed(op, "message", entry, identity_key);
	} else if (trust == TRUST_DOWNGRADED) {
		const char *name = entry != NULL ? entry->name : "a stranger";
		operation_warn(op, op->settings.post_quantum ? REASON(REFUSED_CLASSICAL, name)
							     : REASON(REFUSED_DOWNGRADE, name));
	} else if (trust == TRUST_CONTACT && identity_key != NULL) {
		note_hybrid(op, contacts, identity_key);
		operation_note_known(op, identity_key, op->self.identity_key);
	}
	contacts_release(contacts);
	return trust_admits(trust);
}

static unsigned demanded(const struct operation *op)
{
	return op->settings.post_quantum ? TRUST_HYBRID_ONLY : 0;
}

bool admission_of_invitation(struct operation *op, const struct endpoint_peer *from)
{
	return admits(op, NULL, from, TRUST_INVITATION);
}

bool admission_of_message(
	struct operation *op, const uint8_t *identity_key, const struct endpoint_peer *from)
{
	return admits(op, identity_key, from, demanded(op));
}

int admission_of_receiver(
	struct operation *op, const struct endpoint_contact *to, enum admission_hybrid *hybrid)
{
	const struct contacts *contacts;
	const int code = operation_contacts(op, &contacts);

	if (code != BR_OK)
		return code;
	const struct contacts_entry *entry = contacts_find_identity(contacts, to->identity_key);
	*hybrid = entry != NULL && entry->hybrid     ? HYBRID_SHOWN
		  : entry != NULL && entry->format_2 ? HYBRID_SUPPORTED
						     : HYBRID_UNKNOWN;
	contacts_release(contacts);
	return BR_OK;
}

void admission_note_format_2(struct operation *op, const uint8_t *identity_key)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *contacts;
	struct reason why;

	if (contacts_hold(op->contacts, &contacts, error) != 0) // the trust check reports that
		return;
	const struct contacts_entry *entry = contacts_find_identity(contacts, identity_key);
	if (entry != NULL && !entry->format_2 &&
		contacts_note_format_2(op->contacts, identity_key, &why) != 0)
		operation_warn(op, why);
	contacts_release(contacts);
}

void admission_note_hybrid(struct operation *op, const uint8_t *identity_key)
{
	const struct contacts *contacts;

	if (operation_contacts(op, &contacts) != BR_OK)
		return;
	note_hybrid(op, contacts, identity_key);
	contacts_release(contacts);
}

bool admission_keep_thread(struct operation *op, enum threads_kind kind, const struct live *live,
	const struct endpoint_peer *peer)
{
	const struct live_status status = live_status(live);
	struct threads_entry entry = {.kind = (uint8_t)kind};
	char error[RECORD_ERROR_SIZE];
	const struct contacts *contacts;

	if (kind != THREADS_OUTGOING && operation_has_devices(op))
		return false;
	if (status.identity_key == NULL || operation_contacts(op, &contacts) != BR_OK)
		return false;
	memcpy(entry.own_identity, op->self.identity_key, ENDPOINT_KEY_SIZE);
	memcpy(entry.identity_key, status.identity_key, ENDPOINT_KEY_SIZE);
	memcpy(entry.delivery_key, peer->delivery_key, ENDPOINT_KEY_SIZE);
	if (kind != THREADS_OUTGOING || status.thread_kept)
		live_thread_key(live, entry.key);
	const int result =
		threads_add(op->storage, contacts, &entry, endpoint_driver_now().wall_s, error);
	sodium_memzero(&entry, sizeof(entry));
	contacts_release(contacts);
	// Another failure only costs the next short text a session. Here an outdated key may stay.
	if (result != 0 &&
		(op->settings.verbose ||
			(kind == THREADS_OUTGOING && !record_is_missing(op->storage, "threads"))))
		operation_warn(op, reason_of_storage(result, error));
	return result == 0;
}

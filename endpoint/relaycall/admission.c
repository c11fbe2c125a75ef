// SPDX-License-Identifier: BSD-3-Clause
// See admission.h.
#include "endpoint/relaycall/admission.h"

#include "endpoint/account/trust.h"

void admission_warn(const struct relaycall_options *options, const char *advice)
{
	if (!options->json)
		relaycall_fail(0,
			"this message is not post-quantum, and no identity was checked: %s",
			advice);
}

static void note_hybrid(const struct contacts *contacts, const uint8_t *identity_key)
{
	const struct contacts_entry *entry = contacts_find_identity(contacts, identity_key);
	char error[CONTACTS_ERROR_SIZE];

	if (entry != NULL && !entry->hybrid &&
		contacts_note_hybrid(contacts->path, identity_key, error) != 0)
		relaycall_fail(0, "%s", error);
}

static bool admits(const struct relaycall_options *options, const uint8_t *identity_key,
	const struct endpoint_peer *from, unsigned flags)
{
	const struct contacts_entry *entry;
	struct contacts contacts;
	char error[CONTACTS_ERROR_SIZE];

	if (relaycall_contacts_load(options, &contacts) != RELAYCALL_OK)
		return false;
	flags |= options->known_only ? TRUST_KNOWN_ONLY : 0;
	const enum trust trust = trust_check(&contacts, identity_key, from, flags, &entry);
	if (trust == TRUST_CHANGED) {
		contacts_explain(entry, identity_key, error);
		relaycall_fail(0, "a message was refused: %s", error);
	} else if (trust == TRUST_DOWNGRADED) {
		relaycall_fail(0, "refused a message of %s, because it is not post-quantum: %s",
			entry != NULL ? entry->name : "a stranger",
			options->post_quantum ? "ask the sender to use send --post-quantum"
					      : ADMISSION_DOWNGRADE_ADVICE);
	} else if (trust == TRUST_CONTACT && identity_key != NULL) {
		note_hybrid(&contacts, identity_key);
	}
	contacts_free(&contacts);
	return trust_admits(trust);
}

static unsigned demanded(const struct relaycall_options *options)
{
	return options->post_quantum ? TRUST_HYBRID_ONLY : 0;
}

bool admission_of_invitation(
	const struct relaycall_options *options, const struct endpoint_peer *from)
{
	return admits(options, NULL, from, TRUST_DATAGRAM);
}

bool admission_of_message(const struct relaycall_options *options, const uint8_t *identity_key,
	const struct endpoint_peer *from)
{
	return admits(options, identity_key, from, demanded(options));
}

bool admission_of_datagram(
	const struct relaycall_options *options, const struct endpoint_peer *from)
{
	return admits(options, NULL, from, TRUST_DATAGRAM | demanded(options));
}

int admission_of_receiver(
	const struct relaycall_options *options, const struct endpoint_contact *to, bool *hybrid)
{
	struct contacts contacts;
	const int code = relaycall_contacts_load(options, &contacts);

	if (code != RELAYCALL_OK)
		return code;
	const struct contacts_entry *entry = contacts_find_identity(&contacts, to->identity_key);
	*hybrid = entry != NULL && entry->hybrid;
	contacts_free(&contacts);
	return RELAYCALL_OK;
}

void admission_note_hybrid(const struct relaycall_options *options, const uint8_t *identity_key)
{
	struct contacts contacts;

	if (relaycall_contacts_load(options, &contacts) != RELAYCALL_OK)
		return;
	note_hybrid(&contacts, identity_key);
	contacts_free(&contacts);
}

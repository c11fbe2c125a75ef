// SPDX-License-Identifier: BSD-3-Clause
// See netcheck_relays.h. No identity is made for it.
#include "endpoint/relaycall/netcheck_relays.h"

#include "endpoint/account/contacts.h"
#include "endpoint/io/file_storage.h"
#include "endpoint/resolve.h"

#include <string.h>
#include <unistd.h>

static const struct file_storage *files_of(const struct relaycall_options *options)
{
	static struct file_storage files;

	(void)file_storage_init(&files, options->identity); // the first read reports a problem
	return &files;
}

// False, and error: it cannot be found.
static bool add(struct netcheck_relays *relays, enum relaymap_source source,
	const struct endpoint_contact_relay *relay, char error[ENDPOINT_RESOLVE_WHY_SIZE])
{
	struct relaymap_relay found = {.has_key = relay->has_key};
	if (relays->count == NETCHECK_RELAYS_MAX)
		return true;
	found.address_count = endpoint_resolve(relay, found.addresses, error);
	if (found.address_count == 0)
		return false;
	memcpy(found.key, relay->key, sizeof(found.key));
	endpoint_contact_address_format(
		&relay->addresses[0], relays->all[relays->count].name, sizeof(relays->all[0].name));
	relays->all[relays->count].source = source;
	relays->all[relays->count++].relay = found;
	return true;
}

// Adds the addresses of all contacts' relays. Looking up their names might take long.
static void add_cards(struct netcheck_relays *relays, const struct contacts *contacts)
{
	char error[ENDPOINT_RESOLVE_WHY_SIZE];

	for (size_t i = 0; i < contacts->count; i++) {
		struct endpoint_contact card = contacts_entry_card(&contacts->entries[i]);
		for (size_t j = 0; j < card.relay_count; j++) {
			struct endpoint_contact_relay *relay = &card.relays[j];
			size_t kept = 0;
			for (size_t k = 0; k < relay->address_count; k++)
				if (relay->addresses[k].name[0] == 0)
					relay->addresses[kept++] = relay->addresses[k];
			relay->address_count = kept;
			add(relays, RELAYMAP_CARD, relay, error);
		}
	}
	if (relays->count > 0)
		relaycall_fail(0, "netcheck uses your contacts' relays, which see your IP address, "
				  "because your own relay is not set or cannot be found");
}

// Applies the strictest setting, because any relay may be that contact's under another address.
static void apply_gate(struct netcheck_relays *relays, const struct relaycall_options *options)
{
	char error[CONTACTS_ERROR_SIZE];
	struct contacts contacts;

	relays->own_only = true;
	if (contacts_load(&contacts, &files_of(options)->storage, error) != 0)
		return;
	relays->own_only = !exposure_allows(contacts.strictest, EXPOSURE_ITS_RELAY);
	if (!relays->own_only && relays->count == 0)
		add_cards(relays, &contacts);
	contacts_free(&contacts);
}

static int add_named(struct netcheck_relays *relays, const char *word)
{
	char error[CONTACTS_ERROR_SIZE];
	struct endpoint_contact_relay named = {.address_count = 1};
	if (endpoint_contact_address_parse(word, &named.addresses[0]) != 0)
		return relaycall_wrong_usage(
			"netcheck needs a relay's address or host name, with an optional port",
			word);
	if (!add(relays, RELAYMAP_OWN, &named, error))
		return relaycall_fail(
			RELAYCALL_UNREACHABLE, "relay %s cannot be found: %s", word, error);
	return RELAYCALL_OK;
}

int netcheck_relays_find(struct netcheck_relays *relays, const struct relaycall_options *options)
{
	char error[CONTACTS_ERROR_SIZE] = "the identity names none; run relaycall netcheck RELAY";
	const char *word = options->operand[0];
	struct identity identity;
	bool made;

	relays->asked = 1;
	int code = word == NULL ? RELAYCALL_OK : add_named(relays, word);
	if (code != RELAYCALL_OK)
		return code;
	if (access(files_of(options)->identity, F_OK) != 0) {
		if (word == NULL)
			return relaycall_wrong_usage("netcheck needs a RELAY", NULL);
		apply_gate(relays, options);
		return RELAYCALL_OK;
	}
	if (identity_load(&identity, &files_of(options)->storage, &made, error) != 0)
		return relaycall_fail(RELAYCALL_FAILED, "%s", error);
	for (size_t i = 0; i < identity.relay_count; i++)
		add(relays, RELAYMAP_OWN, &identity.relays[i], error);
	identity_wipe(&identity);
	if (word == NULL && relays->count > 0)
		relays->asked = relays->count;
	apply_gate(relays, options);
	return relays->count > 0
		       ? RELAYCALL_OK
		       : relaycall_fail(RELAYCALL_UNREACHABLE, "no relay of %s can be found: %s",
				 files_of(options)->identity, error);
}

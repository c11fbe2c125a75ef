// SPDX-License-Identifier: BSD-3-Clause
// See lan_card.h.
#include "endpoint/account/lan_card.h"

#include <string.h>

static const struct endpoint_contact_relay placeholder = {.address_count = 1,
	.addresses = {{.name = "lan.invalid", .transport.port = ENDPOINT_CONTACT_PORT}}};

bool lan_is_on(const struct contacts *book)
{
	return marks_has(&book->marks, MARK_LAN, "on");
}

void lan_card_complete(struct endpoint_contact *card, struct contacts_store *store)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *book;

	if (card->relay_count > 0 || contacts_hold(store, &book, error) != 0)
		return;
	if (lan_is_on(book))
		card->relays[card->relay_count++] = placeholder;
	contacts_release(book);
}

bool lan_card_has_no_relay(const struct endpoint_contact *card)
{
	return card->relay_count == 0 ||
	       (card->relay_count == 1 && strcmp(card->relays[0].addresses[0].name,
						  placeholder.addresses[0].name) == 0);
}

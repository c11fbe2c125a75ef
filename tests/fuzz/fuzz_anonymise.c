// SPDX-License-Identifier: BSD-3-Clause
// Any text as part of a report. Held: a secret that is known is not in what is written, in whatever
// letter case; neither is an address with blanks around it.
//
// topic: relayctl
#include "controlplane/relayctl/anonymise.h"
#include "lib/net/address_text.h"
#include "tests/fuzz/demand.h"

#include <stdint.h>
#include <string.h>

static const char secret[] = "Zq7-secret";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct anonymiser *anonymiser = anonymiser_new();
	struct net_address address;
	char *text = NULL, *rest = NULL;
	size_t length = 0;
	FILE *out = open_memstream(&text, &length);
	DEMAND(out != NULL);
	anonymiser_know(anonymiser, secret, strlen(secret), "secret");
	anonymiser_write(anonymiser, (const char *)data, size, out);
	fclose(out);
	DEMAND(strlen(text) == length);
	DEMAND(strcasestr(text, secret) == NULL);
	for (char *word = strtok_r(text, " \n\t", &rest); word;
		word = strtok_r(NULL, " \n\t", &rest))
		if (net_address_parse(word, &address) == 0)
			DEMAND(address.family == NET_IPV4
					? address.bytes[0] == 127 || address.bytes[3] == 0
					: address.bytes[0] == 0);
	free(text);
	anonymiser_free(anonymiser);
	return 0;
}

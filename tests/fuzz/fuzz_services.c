// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as each body of docs/protocol/services.md. Held: what is accepted is the same bytes
// when it is built again.
//
// topic: services
#include "lib/wire/services.h"
#include "tests/fuzz/demand.h"
#include "lib/wire/services_forward.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

#define CHECK(name)                                                                                \
	static void check_##name(const uint8_t *data, size_t size)                                 \
	{                                                                                          \
		static uint8_t again[SERVICES_PUT_MAX];                                            \
		static struct services_##name m;                                                   \
		int result = services_##name##_parse(data, size, &m);                              \
		DEMAND(result == 0 || result == -EBADMSG);                                         \
		if (result != 0)                                                                   \
			return;                                                                    \
		DEMAND(services_##name##_build(again, sizeof(again), &m) == size);                 \
		DEMAND(memcmp(again, data, size) == 0);                                            \
		DEMAND(services_##name##_build(again, size - 1, &m) == 0);                         \
	}
CHECK(node)
CHECK(error)
CHECK(purchase)
CHECK(put)
CHECK(pull)
CHECK(pulled)
CHECK(forward)
CHECK(forwarded)
CHECK(head)

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_node(data, size);
	check_error(data, size);
	check_purchase(data, size);
	check_put(data, size);
	check_pull(data, size);
	check_pulled(data, size);
	check_forward(data, size);
	check_forwarded(data, size);
	check_head(data, size);
	return 0;
}

// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as each body about prekeys in docs/protocol/services.md. Held: what is accepted is the
// same bytes when it is built again.
//
// topic: services
#include "lib/wire/services_prekeys.h"
#include "tests/fuzz/demand.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

#define CHECK(name)                                                                                \
	static void check_##name(const uint8_t *data, size_t size)                                 \
	{                                                                                          \
		static uint8_t again[SERVICES_PREKEYS_MAX];                                        \
		struct services_##name m;                                                          \
		int result = services_##name##_parse(data, size, &m);                              \
		DEMAND(result == 0 || result == -EBADMSG);                                         \
		if (result != 0)                                                                   \
			return;                                                                    \
		DEMAND(services_##name##_build(again, sizeof(again), &m) == size);                 \
		DEMAND(memcmp(again, data, size) == 0);                                            \
		DEMAND(services_##name##_build(again, size - 1, &m) == 0);                         \
	}
CHECK(prekeys)
CHECK(take)
CHECK(taken)
CHECK(ask_left)
CHECK(left)

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_prekeys(data, size);
	check_take(data, size);
	check_taken(data, size);
	check_ask_left(data, size);
	check_left(data, size);
	return 0;
}

// SPDX-License-Identifier: BSD-3-Clause
// See ciphers.h.
#include "dataplane/table/ciphers.h"

#include "lib/crypto/cpu.h"

#include <arm_acle.h>

struct cipher ciphers[WORKERS_MAX];

static uint32_t crc_of(const void *data, uint64_t size)
{
	const uint8_t *at = data;
	uint32_t crc = UINT32_MAX;
	for (uint64_t word; size >= sizeof(word); size -= sizeof(word), at += sizeof(word)) {
		memcpy(&word, at, sizeof(word));
		crc = __crc32d(crc, word);
	}
	while (size-- > 0)
		crc = __crc32b(crc, *at++);
	return ~crc;
}

bool ciphers_open(unsigned workers)
{
	for (unsigned w = 0; w < workers; w++)
		if (ciphers[w].crc == NULL)
			ciphers[w].crc = crc_of;
	// Without the instructions, Nettle would use tables, whose timing leaks the key.
	return cpu_has_clmul();
}

void ciphers_expand(const uint8_t key[static AES256GCM_KEY_SIZE], struct gcm_key_data *out)
{
	gcm_nettle_expand(key, &out->nettle);
}

bool ciphers_use_vaes(void)
{
	return false;
}

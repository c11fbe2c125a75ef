// SPDX-License-Identifier: BSD-3-Clause
// See ciphers.h. Worker 0 calls the library itself, and so does a worker for which no copy can be
// made. The copies stay until the process ends.
#include "dataplane/table/ciphers.h"

#include "lib/host/library_copy.h"

struct cipher ciphers[WORKERS_MAX];

static const IMB_MGR *library;

// Has the library choose its functions. Returns NULL on a CPU that it cannot use.
static const IMB_MGR *library_open(void)
{
	IMB_MGR *made = alloc_mb_mgr(0);
	IMB_ARCH chosen = IMB_ARCH_NONE;
	if (made == NULL)
		return NULL;
	init_mb_mgr_auto(made, &chosen);
	if (chosen >= IMB_ARCH_SSE)
		return made;
	free_mb_mgr(made);
	return NULL;
}

static aes_gcm_enc_dec_t moved(aes_gcm_enc_dec_t function, uintptr_t distance)
{
	return (aes_gcm_enc_dec_t)((uintptr_t)function + distance);
}

bool ciphers_open(unsigned workers)
{
	if (library == NULL)
		library = library_open();
	if (library == NULL)
		return false;
	const bool writes = imb_get_version() < IMB_VERSION(1, 4, 0);
	for (unsigned w = 0; w < workers; w++) {
		if (ciphers[w].encrypt != NULL)
			continue;
		const uintptr_t distance =
			writes && w > 0 ? library_copy((const void *)library->gcm256_enc) : 0;
		ciphers[w].encrypt = moved(library->gcm256_enc, distance);
		ciphers[w].decrypt = moved(library->gcm256_dec, distance);
		ciphers[w].crc = (crc32_fn_t)((uintptr_t)library->crc32_ethernet_fcs + distance);
	}
	return true;
}

void ciphers_expand(const uint8_t key[static AES256GCM_KEY_SIZE], struct gcm_key_data *out)
{
	IMB_AES256_GCM_PRE(library, key, out);
}

bool ciphers_use_vaes(void)
{
	return library->features & IMB_FEATURE_VAES;
}

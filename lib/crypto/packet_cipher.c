// SPDX-License-Identifier: BSD-3-Clause
// See packet_cipher.h.
#include "lib/crypto/packet_cipher.h"

#include <errno.h>

#if defined(__x86_64__) && __has_include(<intel-ipsec-mb.h>)
#include <dlfcn.h>
#include <immintrin.h>
#include <intel-ipsec-mb.h>
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { TAG = 16, ROUNDS = 14 };

struct packet_cipher {
	struct gcm_key_data gcm;
	alignas(16) uint8_t rounds[ROUNDS + 1][16];
};

// ---- the library ----

static const IMB_MGR *library; // NULL: it cannot be used

// Another version may have another struct.
static void load(void)
{
	void *loaded = dlopen(
		IMB_VERSION_NUM < IMB_VERSION(2, 0, 0) ? "libIPSec_MB.so.1" : "libIPSec_MB.so.2",
		RTLD_NOW | RTLD_LOCAL);
	if (loaded == NULL)
		return;
	typeof(alloc_mb_mgr) *make = dlsym(loaded, "alloc_mb_mgr");
	typeof(init_mb_mgr_auto) *init = dlsym(loaded, "init_mb_mgr_auto");
	IMB_MGR *made = make != NULL && init != NULL ? make(0) : NULL;
	if (made == NULL)
		return;
	// On a CPU that it cannot use, the library leaves its functions NULL.
	IMB_ARCH chosen = IMB_ARCH_NONE;
	init(made, &chosen);
	if (chosen >= IMB_ARCH_SSE)
		library = made;
}

bool packet_cipher_is_available(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, load);
	return library != NULL;
}

// ---- for users ----

struct packet_cipher *packet_cipher_new(const uint8_t key[static 32])
{
	alignas(16) uint8_t unused[ROUNDS + 1][16];
	struct packet_cipher *cipher =
		aligned_alloc(alignof(struct packet_cipher), sizeof(*cipher));
	if (cipher == NULL)
		return NULL;
	IMB_AES256_GCM_PRE(library, key, &cipher->gcm);
	IMB_AES_KEYEXP_256(library, key, cipher->rounds, unused);
	sodium_memzero(unused, sizeof(unused));
	return cipher;
}

void packet_cipher_free(struct packet_cipher *cipher)
{
	if (cipher == NULL)
		return;
	sodium_memzero(cipher, sizeof(*cipher));
	free(cipher);
}

void packet_cipher_seal(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const void *in, size_t size, uint8_t *out)
{
	struct gcm_context_data context;
	uint8_t iv[16] = {0}; // the library reads a whole vector
	memcpy(iv, nonce, 12);
	IMB_AES256_GCM_ENC(
		library, &cipher->gcm, &context, out, in, size, iv, aad, aad_size, out + size, TAG);
}

int packet_cipher_open(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const uint8_t *in, size_t size, uint8_t *out)
{
	struct gcm_context_data context;
	uint8_t iv[16] = {0}, tag[TAG];
	if (size < TAG)
		return -EBADMSG;
	size -= TAG;
	memcpy(iv, nonce, 12);
	const __m128i came = _mm_loadu_si128((const __m128i *)(const void *)(in + size));
	IMB_AES256_GCM_DEC(
		library, &cipher->gcm, &context, out, in, size, iv, aad, aad_size, tag, TAG);
	// All bytes are compared in any case.
	const __m128i own = _mm_loadu_si128((const __m128i *)(const void *)tag);
	if (_mm_movemask_epi8(_mm_cmpeq_epi8(own, came)) == 0xFFFF)
		return 0;
	sodium_memzero(out, size);
	return -EBADMSG;
}

// The library has this only for lists of jobs.
__attribute__((target("aes"))) void packet_cipher_block(
	const struct packet_cipher *cipher, const uint8_t in[static 16], uint8_t out[static 16])
{
	const __m128i *rounds = (const __m128i *)(const void *)cipher->rounds;
	__m128i text = _mm_xor_si128(_mm_loadu_si128((const __m128i *)(const void *)in), rounds[0]);
	for (unsigned i = 1; i < ROUNDS; i++)
		text = _mm_aesenc_si128(text, rounds[i]);
	_mm_storeu_si128((__m128i *)(void *)out, _mm_aesenclast_si128(text, rounds[ROUNDS]));
}

#else

bool packet_cipher_is_available(void)
{
	return false;
}

struct packet_cipher *packet_cipher_new(const uint8_t key[static 32])
{
	(void)key;
	return NULL;
}

void packet_cipher_free(struct packet_cipher *cipher)
{
	(void)cipher;
}

void packet_cipher_seal(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const void *in, size_t size, uint8_t *out)
{
	(void)cipher, (void)nonce, (void)aad, (void)aad_size, (void)in, (void)size, (void)out;
}

int packet_cipher_open(const struct packet_cipher *cipher, const uint8_t nonce[static 12],
	const void *aad, size_t aad_size, const uint8_t *in, size_t size, uint8_t *out)
{
	(void)cipher, (void)nonce, (void)aad, (void)aad_size, (void)in, (void)size, (void)out;
	return -ENOSYS;
}

void packet_cipher_block(
	const struct packet_cipher *cipher, const uint8_t in[static 16], uint8_t out[static 16])
{
	(void)cipher, (void)in, (void)out;
}

#endif

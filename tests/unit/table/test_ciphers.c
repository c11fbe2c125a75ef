// SPDX-License-Identifier: BSD-3-Clause
// wrap: alloc_mb_mgr
#include "dataplane/table/ciphers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { TEXT = 160, TAG = 16 };

static uint64_t lacking; // features that the CPU is to be without

IMB_MGR *__real_alloc_mb_mgr(uint64_t flags);
IMB_MGR *__wrap_alloc_mb_mgr(uint64_t flags);
IMB_MGR *__wrap_alloc_mb_mgr(uint64_t flags)
{
	IMB_MGR *made = __real_alloc_mb_mgr(flags);
	made->features &= ~lacking;
	return made;
}

// It runs first: a set that was opened stays.
static void test_a_cpu_without_clmul_has_no_set(void **state)
{
	(void)state;
	lacking = IMB_FEATURE_PCLMULQDQ;
	assert_false(ciphers_open(2));
	assert_null(cipher_of(0));
	lacking = 0;
}

static void key_set(struct gcm_key_data *key)
{
	static const uint8_t bytes[32] = {1, 2, 3};
	IMB_AES256_GCM_PRE(cipher_of(0), bytes, key);
}

// What one worker seals, all others open: also those for which there was no copy of the library.
static void test_all_workers_agree(void **state)
{
	(void)state;
	static struct gcm_key_data key;
	uint8_t text[TEXT] = "a voice frame", sealed[TEXT], tag[TAG], nonce[16] = {7};
	struct gcm_context_data context;
	assert_true(ciphers_open(2));
	assert_true(ciphers_open(WORKERS_MAX));
	key_set(&key);
	IMB_AES256_GCM_ENC(
		cipher_of(0), &key, &context, sealed, text, TEXT, nonce, text, 16, tag, TAG);
	assert_memory_not_equal(sealed, text, TEXT);
	for (unsigned w = 0; w < WORKERS_MAX; w++) {
		uint8_t opened[TEXT], its[TAG];
		IMB_AES256_GCM_DEC(cipher_of(w), &key, &context, opened, sealed, TEXT, nonce, text,
			16, its, TAG);
		assert_memory_equal(opened, text, TEXT);
		assert_memory_equal(its, tag, TAG);
	}
}

// With a library that writes to a variable at each call, workers must not share it.
static void test_workers_have_functions_of_their_own(void **state)
{
	(void)state;
	assert_true(ciphers_open(4));
	const bool writes = imb_get_version() < IMB_VERSION(1, 4, 0);
	for (unsigned w = 1; w < 4; w++)
		for (unsigned other = 0; other < w; other++)
			assert_int_equal(
				cipher_of(w)->gcm256_enc != cipher_of(other)->gcm256_enc, writes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_cpu_without_clmul_has_no_set),
		cmocka_unit_test(test_all_workers_agree),
		cmocka_unit_test(test_workers_have_functions_of_their_own),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}

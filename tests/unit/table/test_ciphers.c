// SPDX-License-Identifier: BSD-3-Clause
// wrap: alloc_mb_mgr
// wrap: dladdr
#include "dataplane/table/ciphers.h"
#include "dataplane/table/gcm_nettle.h"
#include "lib/host/library_copy.h"

#include <sodium.h>

#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { TEXT = 160, TAG = 16 };

#ifdef __x86_64__
static uint64_t lacking; // features that the CPU is to be without

IMB_MGR *__real_alloc_mb_mgr(uint64_t flags);
IMB_MGR *__wrap_alloc_mb_mgr(uint64_t flags);
IMB_MGR *__wrap_alloc_mb_mgr(uint64_t flags)
{
	IMB_MGR *made = __real_alloc_mb_mgr(flags);
	made->features &= ~lacking;
	return made;
}

static const char *replaced_by; // the file that is to stand in the library's place

int __real_dladdr(const void *address, Dl_info *info);
int __wrap_dladdr(const void *address, Dl_info *info);
int __wrap_dladdr(const void *address, Dl_info *info)
{
	const int found = __real_dladdr(address, info);
	if (replaced_by != NULL)
		info->dli_fname = replaced_by;
	return found;
}

// It runs first: a set that was opened stays.
static void test_a_cpu_without_clmul_has_no_set(void **state)
{
	(void)state;
	lacking = IMB_FEATURE_PCLMULQDQ;
	assert_false(ciphers_open(2));
	assert_null(cipher_of(0)->encrypt);
	lacking = 0;
}
#endif

static const uint8_t secret[32] = {1, 2, 3}, nonce[16] = {7}, voice[TEXT] = "a voice frame";
alignas(16) static struct gcm_key_data key;

static void open_all(void)
{
	assert_true(ciphers_open(2));
	assert_true(ciphers_open(WORKERS_MAX));
	ciphers_expand(secret, &key);
}

static void test_each_worker_opens_what_another_has_sealed(void **state)
{
	(void)state;
	open_all();
	for (unsigned w = 0; w < WORKERS_MAX; w++) {
		const struct cipher *other = cipher_of((w + 1) % WORKERS_MAX);
		uint8_t text[TEXT], tag[TAG];
		memcpy(text, voice, TEXT);
		cipher_seal(other, &key, nonce, voice, 16, text, TEXT, tag);
		assert_memory_not_equal(text, voice, TEXT);
		assert_true(cipher_open(cipher_of(w), &key, nonce, voice, 16, text, TEXT, tag));
		assert_memory_equal(text, voice, TEXT);
		cipher_seal(other, &key, nonce, voice, 16, text, TEXT, tag);
		tag[w % TAG] ^= 1;
		assert_false(cipher_open(cipher_of(w), &key, nonce, voice, 16, text, TEXT, tag));
	}
}

// Compares this machine's backend with that of arm64, and with the cipher of clients.
static void test_the_backends_agree_at_every_size(void **state)
{
	(void)state;
	enum { MOST = 1600 };
	uint8_t plain[MOST], own[MOST + TAG], other[MOST + TAG], tag[TAG];
	struct gcm_nettle nettle;
	struct aes256gcm client;
	open_all();
	gcm_nettle_expand(secret, &nettle);
	assert_int_equal(aes256gcm_begin(&client, secret), 0);
	randombytes_buf(plain, MOST);
	for (size_t size = 0; size <= MOST; size++) {
		const uint8_t *iv = plain + size / 2;
		const size_t aad = size % 37;
		memcpy(own, plain, size);
		cipher_seal(cipher_of(1), &key, iv, voice, aad, own, size, own + size);
		aes256gcm_seal(&client, iv, voice, aad, plain, size, other);
		assert_memory_equal(own, other, size + TAG);
		gcm_nettle_run(&nettle, false, iv, voice, aad, other, size, tag);
		assert_memory_equal(other, plain, size);
		assert_memory_equal(tag, own + size, TAG);
		gcm_nettle_run(&nettle, true, iv, voice, aad, other, size, tag);
		assert_true(cipher_open(cipher_of(0), &key, iv, voice, aad, other, size, tag));
		assert_memory_equal(other, plain, size);
	}
	aes256gcm_end(&client);
}

#ifdef __x86_64__
// Reads the error variable of the library that this worker calls.
static int error_of(unsigned worker)
{
	const uintptr_t distance =
		(uintptr_t)cipher_of(worker)->encrypt - (uintptr_t)cipher_of(0)->encrypt;
	return ((__typeof__(imb_get_errno) *)((uintptr_t)imb_get_errno + distance))(NULL);
}

// A call without a key leaves an error in the variable. Good calls of all other workers must not
// clear it, and the worker's own next call must.
static void test_no_worker_writes_the_variable_of_another(void **state)
{
	(void)state;
	uint8_t text[TEXT] = {0}, tag[TAG];
	if (imb_get_version() >= IMB_VERSION(1, 4, 0)) {
		print_message("this concerns only libipsec-mb before 1.4\n");
		skip();
	}
	open_all();
	for (unsigned w = 0; w < WORKERS_MAX; w++) {
		cipher_seal(cipher_of(w), NULL, nonce, NULL, 0, text, TEXT, tag);
		for (unsigned other = 0; other < WORKERS_MAX; other++) {
			if (other == w)
				continue;
			cipher_seal(cipher_of(other), &key, nonce, NULL, 0, text, TEXT, tag);
			assert_true(cipher_open(
				cipher_of(other), &key, nonce, NULL, 0, text, TEXT, tag));
		}
		assert_int_equal(error_of(w), IMB_ERR_NULL_EXP_KEY);
		cipher_seal(cipher_of(w), &key, nonce, NULL, 0, text, TEXT, tag);
		assert_int_equal(error_of(w), 0);
	}
}

// The code of another version would not fit the data and the keys of the running one.
static void test_a_replaced_library_is_not_copied(void **state)
{
	(void)state;
	const void *function = (const void *)imb_get_errno;
	assert_int_not_equal(library_copy(function), 0);
	replaced_by = "/proc/self/exe";
	assert_int_equal(library_copy(function), 0);
	replaced_by = "/nonexistent";
	assert_int_equal(library_copy(function), 0);
	replaced_by = NULL;
}
#endif

// Each message ends with its buffer, so that a sanitizer sees a read behind it.
static void test_the_crc_equals_zlibs_at_every_size(void **state)
{
	(void)state;
	open_all();
	for (unsigned size = 1; size <= 4000; size++) {
		const unsigned offset = size % 7;
		uint8_t *bytes = malloc(offset + size);
		randombytes_buf(bytes, offset + size);
		assert_int_equal(cipher_crc(cipher_of(1), bytes + offset, size),
			crc32(0, bytes + offset, size));
		free(bytes);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#ifdef __x86_64__
		cmocka_unit_test(test_a_cpu_without_clmul_has_no_set),
		cmocka_unit_test(test_no_worker_writes_the_variable_of_another),
		cmocka_unit_test(test_a_replaced_library_is_not_copied),
#endif
		cmocka_unit_test(test_each_worker_opens_what_another_has_sealed),
		cmocka_unit_test(test_the_backends_agree_at_every_size),
		cmocka_unit_test(test_the_crc_equals_zlibs_at_every_size),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}

// SPDX-License-Identifier: BSD-3-Clause
// See p256.h.
#include "services/push/p256.h"

// Each push has keys of its own. EC_KEY can share one group, which EVP_PKEY would build each time.
#define OPENSSL_API_COMPAT 10101
#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <sodium.h>

#include <pthread.h>

static EC_GROUP *group; // constant after make_group

static void make_group(void)
{
	group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
}

static BIGNUM *read_scalar(const uint8_t *secret)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, make_group);
	BIGNUM *scalar = group ? BN_bin2bn(secret, P256_SECRET_SIZE, NULL) : NULL;
	if (!scalar || BN_is_zero(scalar) || BN_cmp(scalar, EC_GROUP_get0_order(group)) >= 0) {
		BN_clear_free(scalar);
		return NULL;
	}
	BN_set_flags(scalar, BN_FLG_CONSTTIME);
	return scalar;
}

bool p256_multiply(uint8_t out[static P256_POINT_SIZE],
	const uint8_t secret[static P256_SECRET_SIZE], const uint8_t *point)
{
	BIGNUM *scalar = read_scalar(secret);
	if (!scalar)
		return false;
	BN_CTX *scratch = BN_CTX_new();
	EC_POINT *base = EC_POINT_new(group), *product = EC_POINT_new(group);
	bool ok = scratch && base && product;
	if (ok && point) // oct2point refuses a point that is not on the curve
		ok = EC_POINT_oct2point(group, base, point, P256_POINT_SIZE, scratch) &&
		     EC_POINT_mul(group, product, NULL, base, scalar, scratch);
	else if (ok)
		ok = EC_POINT_mul(group, product, scalar, NULL, NULL, scratch);
	ok = ok && EC_POINT_point2oct(group, product, POINT_CONVERSION_UNCOMPRESSED, out,
			   P256_POINT_SIZE, scratch) == P256_POINT_SIZE;
	EC_POINT_clear_free(product);
	EC_POINT_free(base);
	BN_CTX_free(scratch);
	BN_clear_free(scalar);
	return ok;
}

bool p256_sign(uint8_t out[static P256_SIGNATURE_SIZE],
	const uint8_t secret[static P256_SECRET_SIZE], const void *message, size_t size)
{
	enum { HALF = P256_SIGNATURE_SIZE / 2 };
	uint8_t hash[crypto_hash_sha256_BYTES];
	BIGNUM *scalar = read_scalar(secret);
	EC_KEY *key = EC_KEY_new();
	ECDSA_SIG *signature = NULL;
	crypto_hash_sha256(hash, message, size);
	if (scalar && key && EC_KEY_set_group(key, group) && EC_KEY_set_private_key(key, scalar))
		signature = ECDSA_do_sign(hash, sizeof(hash), key);
	const bool ok = signature && BN_bn2binpad(ECDSA_SIG_get0_r(signature), out, HALF) == HALF &&
			BN_bn2binpad(ECDSA_SIG_get0_s(signature), out + HALF, HALF) == HALF;
	ECDSA_SIG_free(signature);
	EC_KEY_free(key);
	BN_clear_free(scalar);
	return ok;
}

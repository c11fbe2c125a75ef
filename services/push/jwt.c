// SPDX-License-Identifier: BSD-3-Clause
// See jwt.h.
#include "services/push/jwt.h"

#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <sodium.h>

#include <string.h>

bool jwt_key_read(struct jwt_key *key, const char *pem, bool is_rsa)
{
	char curve[32], password[] = ""; // without one, OpenSSL would ask at the terminal
	BIO *text = BIO_new_mem_buf(pem, -1);
	EVP_PKEY *found = text ? PEM_read_bio_PrivateKey(text, NULL, NULL, password) : NULL;
	BIGNUM *scalar = NULL;
	BIO_free(text);
	if (found && is_rsa && EVP_PKEY_is_a(found, "RSA")) {
		key->rsa = found;
		return true;
	}
	const bool ok = found && !is_rsa &&
			EVP_PKEY_get_group_name(found, curve, sizeof(curve), NULL) &&
			strcmp(curve, SN_X9_62_prime256v1) == 0 &&
			EVP_PKEY_get_bn_param(found, OSSL_PKEY_PARAM_PRIV_KEY, &scalar) &&
			BN_bn2binpad(scalar, key->secret, sizeof(key->secret)) > 0;
	BN_clear_free(scalar);
	EVP_PKEY_free(found);
	return ok;
}

void jwt_key_free(struct jwt_key *key)
{
	EVP_PKEY_free(key->rsa);
	sodium_memzero(key, sizeof(*key));
}

static bool append(char *out, const void *part, size_t size)
{
	enum { VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING };
	size_t at = strlen(out);
	if (at + 1 + sodium_base64_encoded_len(size, VARIANT) > JWT_SIZE)
		return false;
	if (at > 0)
		out[at++] = '.';
	sodium_bin2base64(out + at, sodium_base64_encoded_len(size, VARIANT), part, size, VARIANT);
	return true;
}

static bool append_json(char *out, const json_t *object)
{
	char text[JWT_SIZE];
	const size_t size = json_dumpb(object, text, sizeof(text), JSON_COMPACT);
	return size > 0 && size <= sizeof(text) && append(out, text, size);
}

static bool append_signature(char *out, const struct jwt_key *key)
{
	uint8_t signature[512];
	size_t size = sizeof(signature);
	if (!key->rsa)
		return p256_sign(signature, key->secret, out, strlen(out)) &&
		       append(out, signature, P256_SIGNATURE_SIZE);
	EVP_MD_CTX *signer = EVP_MD_CTX_new();
	const bool ok = signer &&
			EVP_DigestSignInit(signer, NULL, EVP_sha256(), NULL, key->rsa) == 1 &&
			EVP_DigestSign(signer, signature, &size, (uint8_t *)out, strlen(out)) == 1;
	EVP_MD_CTX_free(signer);
	return ok && append(out, signature, size);
}

bool jwt_sign(
	char out[static JWT_SIZE], const struct jwt_key *key, const char *key_id, json_t *claims)
{
	json_t *header = json_pack(
		"{s:s,s:s,s:s*}", "typ", "JWT", "alg", key->rsa ? "RS256" : "ES256", "kid", key_id);
	out[0] = 0;
	const bool ok =
		append_json(out, header) && append_json(out, claims) && append_signature(out, key);
	json_decref(header);
	json_decref(claims);
	if (!ok)
		out[0] = 0;
	return ok;
}

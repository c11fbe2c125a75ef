// SPDX-License-Identifier: BSD-3-Clause
// See push_keys.h.
#include "controlplane/machine/push_keys.h"

#include "controlplane/admin/warnings.h"
#include "lib/file/file.h"
#include "lib/text/decode.h"

#include <gnutls/x509.h>
#include <jansson.h>
#include <sodium.h>

#include <errno.h>
#include <string.h>

static bool is_private_key(const char *pem, int algorithm)
{
	const gnutls_datum_t text = {(unsigned char *)(uintptr_t)pem, (unsigned)strlen(pem)};
	gnutls_x509_privkey_t key;
	unsigned bits = 0;
	if (gnutls_x509_privkey_init(&key) < 0)
		return false;
	const bool fits =
		gnutls_x509_privkey_import2(key, &text, GNUTLS_X509_FMT_PEM, NULL, 0) == 0 &&
		gnutls_x509_privkey_get_pk_algorithm2(key, &bits) == algorithm &&
		(algorithm == GNUTLS_PK_RSA || bits == 256) &&
		gnutls_x509_privkey_verify_params(key) == 0;
	gnutls_x509_privkey_deinit(key);
	return fits;
}

static bool is_account(const char *text)
{
	const char *other, *pem;
	json_t *account = json_loads(text, 0, NULL);
	const bool fits =
		json_unpack(account, "{s:s,s:s,s:s,s:s}", "project_id", &other, "client_email",
			&other, "token_uri", &other, "private_key", &pem) == 0 &&
		is_private_key(pem, GNUTLS_PK_RSA);
	json_decref(account);
	return fits;
}

// Fills key->text, which is zeroed. Returns 0 or a negative errno.
static int read_text(struct push_key *key, const char *path)
{
	char bytes[sizeof(key->text)];
	size_t size = 0;
	int result = file_read(path, bytes, sizeof(bytes) - 1, &size);
	struct text text = text_decode(bytes, result == 0 ? size : 0, TEXT_UTF8_OR_UTF16);

	if (text.at == nullptr)
		result = -ENOMEM;
	else if (text.size >= sizeof(key->text))
		result = -EFBIG;
	else
		memcpy(key->text, text.at, text.size);
	text_free(&text);
	sodium_memzero(bytes, sizeof(bytes));
	return result;
}

// earlier: the keys of the same provider.
static void read_key(
	struct push_key *key, const char *path, bool is_apns, const struct push_key *earlier)
{
	snprintf(key->path, sizeof(key->path), "%s", path);
	key->error = -read_text(key, path);
	if (!key->error &&
		(is_apns ? is_private_key(key->text, GNUTLS_PK_ECDSA) : is_account(key->text))) {
		key->state = PUSH_KEY_GOOD;
		return;
	}
	for (unsigned i = 0; i < CONFIG_PUSH_APPS; i++)
		if (earlier[i].state != PUSH_KEY_UNUSABLE && strcmp(earlier[i].path, path) == 0) {
			memcpy(key->text, earlier[i].text, sizeof(key->text));
			key->state = PUSH_KEY_KEPT;
		}
}

void push_keys_read(struct push_keys *keys, const struct config_push *config)
{
	struct push_keys earlier = *keys;
	sodium_memzero(keys, sizeof(*keys));
	for (unsigned i = 0; config->enabled && i < config->apns_count; i++)
		read_key(&keys->list[i], config->apns[i].file, true, earlier.list);
	for (unsigned i = 0; config->enabled && i < config->fcm_count; i++)
		read_key(&keys->list[CONFIG_PUSH_APPS + i], config->fcm[i], false,
			earlier.list + CONFIG_PUSH_APPS);
	sodium_memzero(&earlier, sizeof(earlier));
}

void push_keys_warn(const struct push_keys *keys, bool only_kept, struct warnings *warnings)
{
	for (unsigned i = 0; i < 2 * CONFIG_PUSH_APPS; i++) {
		const struct push_key *key = &keys->list[i];
		const bool is_kept = key->state == PUSH_KEY_KEPT;
		if (key->path[0] && key->state != PUSH_KEY_GOOD && (is_kept || !only_kept))
			status_warn(warnings,
				"[push] %s %s%s%s: put the %s there, then run relayctl reload",
				key->path, key->error ? "cannot be read: " : "holds no usable key",
				key->error ? strerror(key->error) : "",
				is_kept ? "; the earlier key serves until relay-controlplane "
					  "restarts"
					: "",
				i < CONFIG_PUSH_APPS ? "signing key's .p8 file"
						     : "service account's JSON file");
	}
}

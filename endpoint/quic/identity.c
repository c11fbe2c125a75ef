// SPDX-License-Identifier: BSD-3-Clause
// See identity.h.
#include "endpoint/quic/identity.h"
#include "endpoint/quic/packet_keys.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>
#include <sodium.h>

#include <errno.h>
#include <string.h>

#define PRIORITIES                                                                                 \
	"NONE:+VERS-TLS1.3:+AES-256-GCM:+AEAD:+GROUP-X25519:+SIGN-EDDSA-ED25519:"                  \
	"+CTYPE-CLI-RAWPK:+CTYPE-SRV-RAWPK:%DISABLE_TLS13_COMPAT_MODE"

// An Ed25519 key as RFC 8410 encodes it: these bytes, then the 32 of the key.
static const uint8_t public_prefix[12] = {
	0x30, 0x2A, 0x30, 0x05, 0x06, 0x03, 0x2B, 0x65, 0x70, 0x03, 0x21, 0x00};

static struct quic_identity *of(gnutls_session_t session)
{
	return gnutls_session_get_ptr(session);
}

// ---- the peer ----

static int check_peer(gnutls_session_t session)
{
	struct quic_identity *identity = of(session);
	unsigned count = 0;
	const gnutls_datum_t *keys = gnutls_certificate_get_peers(session, &count);
	identity->stranger =
		gnutls_certificate_type_get2(session, GNUTLS_CTYPE_PEERS) != GNUTLS_CRT_RAWPK ||
		keys == NULL || count != 1 ||
		keys[0].size != sizeof(public_prefix) + QUIC_KEY_SIZE ||
		memcmp(keys[0].data, public_prefix, sizeof(public_prefix)) != 0 ||
		sodium_memcmp(
			keys[0].data + sizeof(public_prefix), identity->peer, QUIC_KEY_SIZE) != 0;
	return identity->stranger ? -1 : 0;
}

// ---- packet keys ----

static int with_call(const struct quic_identity *identity, const void *secret, size_t size,
	uint8_t out[static 64])
{
	const gnutls_datum_t salt = {(uint8_t *)identity->secret, QUIC_SECRET_SIZE};
	const gnutls_datum_t input = {(uint8_t *)secret, (unsigned)size};
	const gnutls_datum_t info = {(uint8_t *)"quic", 4};
	uint8_t middle[48];
	const gnutls_datum_t key = {middle, sizeof(middle)};
	int result = gnutls_hkdf_extract(GNUTLS_MAC_SHA384, &input, &salt, middle);
	if (result == 0)
		result = gnutls_hkdf_expand(GNUTLS_MAC_SHA384, &key, &info, out, size);
	sodium_memzero(middle, sizeof(middle));
	return result;
}

static int on_secrets(gnutls_session_t session, gnutls_record_encryption_level_t level,
	const void *receive, const void *send, size_t size)
{
	struct quic_identity *identity = of(session);
	ngtcp2_conn *connection = identity->reference.get_conn(&identity->reference);
	ngtcp2_encryption_level there =
		ngtcp2_crypto_gnutls_from_gnutls_record_encryption_level(level);
	bool lasting = there == NGTCP2_ENCRYPTION_LEVEL_1RTT;
	uint8_t in[64], out[64];
	int result = size <= sizeof(in) ? 0 : -1;
	if (lasting && result == 0 && receive != NULL) {
		result = with_call(identity, receive, size, in);
		receive = in;
	}
	if (lasting && result == 0 && send != NULL) {
		result = with_call(identity, send, size, out);
		send = out;
	}
	if (result == 0 && lasting)
		result = packet_keys_install(connection, receive, send, size);
	if (result == 0 && !lasting && receive != NULL)
		result = ngtcp2_crypto_derive_and_install_rx_key(
			connection, NULL, NULL, NULL, there, receive, size);
	if (result == 0 && !lasting && send != NULL)
		result = ngtcp2_crypto_derive_and_install_tx_key(
			connection, NULL, NULL, NULL, there, send, size);
	sodium_memzero(in, sizeof(in));
	sodium_memzero(out, sizeof(out));
	return result == 0 ? 0 : -1;
}

// ---- our own end ----

// GnuTLS would need the seed, which a phone does not keep. So it asks for signatures.
static int sign(gnutls_privkey_t key, gnutls_sign_algorithm_t algorithm, void *context,
	unsigned flags, const gnutls_datum_t *data, gnutls_datum_t *signature)
{
	const struct quic_identity *identity = context;
	(void)key;
	(void)flags;
	if (algorithm != GNUTLS_SIGN_EDDSA_ED25519)
		return GNUTLS_E_INVALID_REQUEST;
	signature->data = gnutls_malloc(BLINDING_SIGNATURE_SIZE);
	if (signature->data == NULL)
		return GNUTLS_E_MEMORY_ERROR;
	signature->size = BLINDING_SIGNATURE_SIZE;
	blinding_sign(signature->data, data->data, data->size, &identity->signing, identity->own);
	return 0;
}

static int tell_about_key(gnutls_privkey_t key, unsigned what, void *context)
{
	(void)key;
	(void)context;
	if (what & GNUTLS_PRIVKEY_INFO_PK_ALGO)
		return GNUTLS_PK_EDDSA_ED25519;
	if (what & GNUTLS_PRIVKEY_INFO_PK_ALGO_BITS)
		return 8 * QUIC_KEY_SIZE;
	if (what & GNUTLS_PRIVKEY_INFO_HAVE_SIGN_ALGO)
		return GNUTLS_FLAGS_TO_SIGN_ALGO(what) == GNUTLS_SIGN_EDDSA_ED25519;
	return -1;
}

static int show_key(struct quic_identity *identity)
{
	uint8_t encoded[sizeof(public_prefix) + QUIC_KEY_SIZE];
	memcpy(encoded, public_prefix, sizeof(public_prefix));
	memcpy(encoded + sizeof(public_prefix), identity->own, QUIC_KEY_SIZE);
	const gnutls_datum_t shown = {encoded, sizeof(encoded)};
	gnutls_pcert_st certificate;
	gnutls_privkey_t key;
	int result = gnutls_pcert_import_rawpk_raw(
		&certificate, &shown, GNUTLS_X509_FMT_DER, GNUTLS_KEY_DIGITAL_SIGNATURE, 0);
	if (result != 0)
		return result;
	result = gnutls_privkey_init(&key);
	if (result == 0) {
		result = gnutls_privkey_import_ext4(
			key, identity, sign, NULL, NULL, NULL, tell_about_key, 0);
		// The credentials own both from then on.
		if (result == 0)
			result = gnutls_certificate_set_key(
				identity->credentials, NULL, 0, &certificate, 1, key);
		if (result >= 0)
			return 0;
		gnutls_privkey_deinit(key);
	}
	gnutls_pcert_deinit(&certificate);
	return result;
}

static int configure(struct quic_identity *identity, bool client)
{
	static const gnutls_datum_t protocol = {(uint8_t *)"blindrelay/1", 12};
	gnutls_session_t session = identity->session;
	int result = gnutls_priority_set_direct(session, PRIORITIES, NULL);
	if (result == 0)
		result = gnutls_credentials_set(
			session, GNUTLS_CRD_CERTIFICATE, identity->credentials);
	if (result == 0)
		result = gnutls_alpn_set_protocols(session, &protocol, 1, GNUTLS_ALPN_MANDATORY);
	if (result == 0)
		result = client ? ngtcp2_crypto_gnutls_configure_client_session(session)
				: ngtcp2_crypto_gnutls_configure_server_session(session);
	if (result != 0)
		return -EIO;
	if (!client)
		gnutls_certificate_server_set_request(session, GNUTLS_CERT_REQUIRE);
	gnutls_session_set_verify_function(session, check_peer);
	gnutls_handshake_set_secret_function(session, on_secrets);
	gnutls_session_set_ptr(session, identity);
	return 0;
}

int quic_identity_begin(
	struct quic_identity *identity, bool client, const struct blinding_secret *signing)
{
	const unsigned flags = GNUTLS_ENABLE_RAWPK | GNUTLS_NO_AUTO_SEND_TICKET | GNUTLS_NO_SIGNAL;
	if (gnutls_certificate_allocate_credentials(&identity->credentials) != 0)
		return -ENOMEM;
	identity->signing = *signing;
	blinding_secret_public(identity->own, signing);
	int result = show_key(identity) == 0 ? 0 : -EIO;
	if (result == 0 && gnutls_init(&identity->session,
				   (client ? GNUTLS_CLIENT : GNUTLS_SERVER) | flags) != 0)
		result = -ENOMEM;
	if (result == 0)
		result = configure(identity, client);
	if (result != 0)
		quic_identity_end(identity);
	return result;
}

void quic_identity_end(struct quic_identity *identity)
{
	if (identity->session != NULL)
		gnutls_deinit(identity->session);
	if (identity->credentials != NULL)
		gnutls_certificate_free_credentials(identity->credentials);
	identity->session = NULL;
	identity->credentials = NULL;
	sodium_memzero(identity->secret, sizeof(identity->secret));
	sodium_memzero(&identity->signing, sizeof(identity->signing));
}

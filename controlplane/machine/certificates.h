// SPDX-License-Identifier: BSD-3-Clause
// Reads and checks the files that the setting [front] certificate names. The control plane reads
// them for relay-front, the daemon that serves TLS, because that daemon opens no file. `relayctl
// config check` uses the same code, so both report the same faults.
#pragma once

#include "controlplane/service.h"
#include "lib/config/config.h"

#include <gnutls/x509.h>

#include <stddef.h>

enum {
	CERTIFICATES_TEXT_SIZE = 384,
	CERTIFICATE_NAME_SIZE = 256,
	CERTIFICATE_FILE_MAX = 24 * 1024,
	CERTIFICATE_OWN = CONFIG_CERTIFICATES_MAX,
};

// A certificate chain and its private key, both in PEM. The struct owns both buffers. The members
// `facts`, `issuer_ends_first` and `faults` are set only by certificates_review.
struct certificate {
	char *chain, *key;
	size_t chain_length, key_length;
	// This certificate's position among the configured certificates, counted from 0. It is
	// CERTIFICATE_OWN if the relay has generated the certificate itself.
	unsigned line;
	struct config_certificate paths;
	// A host name that this certificate no longer covers, although it did before a renewal.
	// Empty if there is no such name.
	char lost_name[CERTIFICATE_NAME_SIZE];
	// The certificate's host name, and the period in which the whole chain is valid.
	struct service_certificate facts;
	bool issuer_ends_first; // an intermediate expires before the server's certificate
	// The reasons why clients would refuse the certificate, one bit for each. Being expired or
	// not yet valid sets no bit.
	unsigned faults;
};

struct certificates {
	struct certificate list[CONFIG_CERTIFICATES_MAX];
	unsigned count;
	// One error message for each configured certificate, which says why its files are unusable.
	// The message is empty if they are usable. `list` holds the usable certificates.
	char troubles[CONFIG_CERTIFICATES_MAX][CERTIFICATES_TEXT_SIZE];
};

// Returns true if relay-controlplane cannot see this path, because its systemd unit sets
// ProtectHome.
bool certificate_file_is_hidden(const char *file);
// Reads and checks a certificate from the files at the paths `chain` and `key`. Returns 0 or a
// negative errno. On failure, *out holds nothing to free, and `trouble` gets a text with the fault
// and its remedy. `trouble` is NULL or has CERTIFICATES_TEXT_SIZE bytes.
int certificate_read(const char *chain, const char *key, struct certificate *out, char *trouble);
// Reads the PEM files at the paths `chain` and `key` into *out, without checking their contents.
// Returns 0, or a negative errno with an error message in `trouble`, which may be NULL.
[[nodiscard]] int certificate_load(
	const char *chain, const char *key, struct certificate *out, char *trouble);
// Decrypts the key in *loaded, if it is encrypted and `password` is not empty. Returns 0 or a
// negative errno. On failure, frees the buffers of *loaded, and writes a message to `trouble`.
[[nodiscard]] int certificate_decrypt(
	struct certificate *loaded, const char *password, char *trouble);
// Checks that the certificate chain in *loaded is complete and matches its private key. `chain` and
// `key` are the files' paths, for use in error messages. Returns 0 or a negative errno. On failure,
// frees the buffers of *loaded, and writes a message to `trouble` unless that is NULL.
int certificate_check(
	const char *chain, const char *key, struct certificate *loaded, char *trouble);
// Reads and checks all configured certificates, and fills in their names, validity times and
// faults. *out gets the usable certificates, even after an error. Returns 0, or the negative errno
// of the first unusable certificate, with an error message in `trouble`.
int certificates_read(const struct config *config, struct certificates *out,
	char trouble[static CERTIFICATES_TEXT_SIZE]);
// Returns true if a and b have identical chains and keys. certificates_equal does the same for two
// lists of certificates, which must also have the same order.
bool certificate_equal(const struct certificate *a, const struct certificate *b);
bool certificates_equal(const struct certificates *a, const struct certificates *b);
// Copies a certificate's chain, its key and the paths of their files. Zeroes the other members of
// *out. Returns 0 or -ENOMEM.
int certificate_copy(const struct certificate *from, struct certificate *out);
// Wipes and frees a certificate's chain and key. certificates_clear does the same for a list.
void certificate_clear(struct certificate *certificate);
void certificates_clear(struct certificates *certificates);

// ---- certificate_review.c ----

// Returns the machine's trusted CAs, or those in the file $SSL_CERT_FILE, or NULL if there are
// none. The caller frees the list.
gnutls_x509_trust_list_t certificates_load_trust(void);
// Fills in the name, validity times and faults of each certificate. It reads the trusted CAs.
void certificates_review(struct certificate *list, unsigned count);
// Checks that the renewed certificate `next` covers all host names of its predecessor `old`. Stores
// the first missing name in next->lost_name. A name that an earlier renewal has lost
// (old->lost_name) is reported again if it is still missing.
void certificate_compare_names(const struct certificate *old, struct certificate *next);
// Adds a warning for each reason for which clients refuse a configured certificate, or soon will.
// now_s is the UNIX time.
void certificate_warn(
	const struct certificate *certificate, uint64_t now_s, struct warnings *warnings);
// Counts the configured certificates whose files are unusable, and of which no earlier one is in
// use.
unsigned certificates_missing(const struct certificates *certificates);
// Adds a warning for each certificate that clients refuse or soon will, and for each configured
// certificate whose files are unusable. now_s is the UNIX time.
void certificates_warn(
	const struct certificates *certificates, uint64_t now_s, struct warnings *warnings);

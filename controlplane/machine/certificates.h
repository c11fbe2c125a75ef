// SPDX-License-Identifier: BSD-3-Clause
// Reads and checks the files that the setting [front] certificate names. The control plane reads
// them for relay-front, the daemon that serves TLS, because that daemon opens no file. `relayctl
// config check` uses the same code, so both report the same faults.
#pragma once

#include "controlplane/service.h"
#include "lib/config/config.h"

#include <stddef.h>

enum {
	CERTIFICATES_TEXT_SIZE = 384,
	CERTIFICATE_NAME_SIZE = 256,
	CERTIFICATE_FILE_MAX = 24 * 1024,
	CERTIFICATE_OWN = CONFIG_CERTIFICATES_MAX,
};

// A certificate chain and its private key, both in PEM. The struct owns both buffers.
// certificates_review fills in `facts` and the members after it.
struct certificate {
	char *chain, *key;
	size_t chain_length, key_length;
	// This certificate's position among the configured certificates, counted from 0. It is
	// CERTIFICATE_OWN if the relay has generated the certificate itself.
	unsigned line;
	struct config_certificate paths;
	// A host name that was lost in a renewal: an earlier certificate covered it, but this one
	// does not. Empty if no name was lost.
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
	// For each line of [front] certificate, a text that says why its files are unusable. The
	// text is empty for a usable certificate, which is then in `list`.
	char troubles[CONFIG_CERTIFICATES_MAX][CERTIFICATES_TEXT_SIZE];
};

// Returns true if relay-controlplane cannot see this path, because its systemd unit sets
// ProtectHome.
bool certificate_file_is_hidden(const char *file);
// Reads and checks a certificate from the files at the paths `chain` and `key`. Returns 0 or a
// negative errno. On failure, *out holds nothing to free, and `trouble` gets a text with the fault
// and its remedy. `trouble` is NULL or has CERTIFICATES_TEXT_SIZE bytes.
int certificate_read(const char *chain, const char *key, struct certificate *out, char *trouble);
// Reads the two files without checking their contents. This is the first step of certificate_read.
int certificate_load(const char *chain, const char *key, struct certificate *out, char *trouble);
// Checks that the loaded chain is complete and matches the key. This is the second step of
// certificate_read.
int certificate_check(
	const char *chain, const char *key, struct certificate *loaded, char *trouble);
// Reads all configured certificates, and runs certificates_review on them. *out gets the usable
// certificates, even after an error. Returns 0, or the negative errno of the first unusable
// certificate, with its fault in `trouble`.
int certificates_read(const struct config *config, struct certificates *out,
	char trouble[static CERTIFICATES_TEXT_SIZE]);
// These two functions return true if a and b have identical chains and keys. Two lists of
// certificates must also have the same order.
bool certificate_equal(const struct certificate *a, const struct certificate *b);
bool certificates_equal(const struct certificates *a, const struct certificates *b);
// Copies the chain, the key and their paths, but not the results of certificates_review. Returns 0
// or -ENOMEM.
int certificate_copy(const struct certificate *from, struct certificate *out);
// These two functions wipe and free the PEM buffers.
void certificate_clear(struct certificate *certificate);
void certificates_clear(struct certificates *certificates);

// ---- certificate_review.c ----

// Fills in the name, validity times and faults of each certificate. For that, it reads the
// machine's trusted CAs, or those in the file $SSL_CERT_FILE.
void certificates_review(struct certificate *list, unsigned count);
// Checks that the renewed certificate `next` covers all host names of its predecessor `old`. Stores
// the first missing name in next->lost_name. A name that an earlier renewal has lost
// (old->lost_name) is reported again if it is still missing.
void certificate_compare_names(const struct certificate *old, struct certificate *next);
// Adds a warning for each reason for which clients refuse a configured certificate, or soon will.
// now_s is the UNIX time.
void certificate_warn(
	const struct certificate *certificate, uint64_t now_s, struct warnings *warnings);
// Calls certificate_warn for each certificate, and warns of configured files that are unusable.
void certificates_warn(
	const struct certificates *certificates, uint64_t now_s, struct warnings *warnings);

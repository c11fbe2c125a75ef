// SPDX-License-Identifier: BSD-3-Clause
// See renewal.h.
#include "controlplane/front_control/renewal.h"

#include "lib/log/log.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { LOOK_MS = 1000 };

// Returns true if the files, or the reason why they cannot be read, are those of the last look.
static bool has_settled(
	struct renewal_files *files, const struct certificate *loaded, const char *trouble)
{
	uint8_t digest[sizeof(files->digest)];
	crypto_generichash_state state;
	crypto_generichash_init(&state, NULL, 0, sizeof(digest));
	crypto_generichash_update(&state, (const uint8_t *)trouble, strlen(trouble));
	crypto_generichash_update(&state, (const uint8_t *)loaded->chain, loaded->chain_length);
	crypto_generichash_update(&state, (const uint8_t *)loaded->key, loaded->key_length);
	crypto_generichash_final(&state, digest, sizeof(digest));
	if (memcmp(digest, files->digest, sizeof(digest)) == 0)
		return true;
	memcpy(files->digest, digest, sizeof(digest));
	files->judge_s = 0;
	return false;
}

// Returns 2 if all clients accept it now, 1 if some may, and 0 if none does.
static unsigned grade(const struct certificate *certificate, uint64_t now_s)
{
	if (now_s < certificate->facts.begins_s || now_s >= certificate->facts.expires_s)
		return 0;
	return certificate->faults ? 1 : 2;
}

// Returns true if `next` is no worse than `old`, and notes a name that it has lost.
static bool may_replace(const struct certificate *old, struct certificate *next, uint64_t now_s,
	char trouble[static CERTIFICATES_TEXT_SIZE])
{
	if (grade(next, now_s) >= grade(old, now_s)) {
		certificate_compare_names(old, next);
		return true;
	}
	const struct config_certificate paths = next->paths; // a copy, for -Wrestrict
	snprintf(trouble, CERTIFICATES_TEXT_SIZE,
		"clients would refuse the new %s: \"relayctl reload --check\" says why",
		paths.chain);
	return false;
}

// Returns the index in the list where a line's certificate is, or belongs.
static unsigned place_of(const struct certificates *served, unsigned line)
{
	unsigned at = 0;
	while (at < served->count && served->list[at].line < line)
		at++;
	return at;
}

// Moves `next` into the list. It replaces the certificate of its line, or the relay's own.
static void install(struct certificates *served, struct certificate *next)
{
	const unsigned at = place_of(served, next->line);
	struct certificate *place = &served->list[at];
	if (at < served->count && (place->line == next->line || place->line == CERTIFICATE_OWN))
		certificate_clear(place);
	else
		memmove(place + 1, place, (served->count++ - at) * sizeof(*place));
	*place = *next;
	*next = (struct certificate){0};
}

// Returns true if `next` is a new pair, and no worse than the one in use.
static bool judge(struct renewal_files *files, const struct config_certificate *paths,
	struct certificates *served, struct certificate *next, uint64_t now_s)
{
	const unsigned at = place_of(served, next->line);
	const struct certificate *old = at < served->count && served->list[at].line == next->line
						? &served->list[at]
						: NULL;
	char *trouble = served->troubles[next->line];
	if ((old && certificate_equal(old, next)) ||
		certificate_check(paths->chain, paths->key, next, trouble) < 0)
		return false;
	certificates_review(next, 1);
	if (!old || may_replace(old, next, now_s, trouble))
		return true;
	files->judge_s = next->facts.begins_s > now_s ? next->facts.begins_s : old->facts.expires_s;
	return false;
}

static bool look_at(struct renewal_files *files, const struct config *config, unsigned line,
	struct certificates *served)
{
	const struct config_certificate *paths = &config->front.certificates[line];
	const uint64_t now_s = (uint64_t)time(NULL);
	char trouble[CERTIFICATES_TEXT_SIZE] = "";
	struct certificate next;
	bool renewed = false;
	const int result = certificate_load(paths->chain, paths->key, &next, trouble);
	next.line = line;
	if (has_settled(files, &next, trouble) && now_s >= files->judge_s) {
		files->judge_s = UINT64_MAX;
		memcpy(served->troubles[line], trouble, sizeof(trouble));
		renewed = result == 0 &&
			  certificate_decrypt(
				  &next, config->front.key_password, served->troubles[line]) == 0 &&
			  judge(files, paths, served, &next, now_s);
	}
	if (renewed) {
		log_say("relay-controlplane", LOG_NOTICE, "the certificate in %s is renewed",
			paths->chain);
		install(served, &next);
	}
	certificate_clear(&next);
	return renewed;
}

bool renewal_look(struct renewal *renewal, const struct config *config, uint64_t now_ms,
	struct certificates *served)
{
	bool changed = false;
	if (now_ms < renewal->next_ms)
		return false;
	renewal->next_ms = now_ms + LOOK_MS;
	for (unsigned line = 0; line < config->front.certificate_count; line++)
		changed |= look_at(&renewal->files[line], config, line, served);
	return changed;
}

// Returns the certificate that came from these files, or NULL. A reload may have moved its line.
static const struct certificate *find_by_paths(
	const struct certificates *served, const struct config_certificate *paths)
{
	for (unsigned i = 0; i < served->count; i++)
		if (served->list[i].line != CERTIFICATE_OWN &&
			strcmp(served->list[i].paths.chain, paths->chain) == 0 &&
			strcmp(served->list[i].paths.key, paths->key) == 0)
			return &served->list[i];
	return NULL;
}

int renewal_reload(
	const struct certificates *served, struct certificates *next, struct warnings *remarks)
{
	const uint64_t now_s = (uint64_t)time(NULL);
	for (unsigned i = 0; i < next->count; i++) {
		struct certificate *read = &next->list[i], kept;
		const struct certificate *old = find_by_paths(served, &read->paths);
		if (!old || certificate_equal(old, read))
			continue;
		if (certificate_copy(old, &kept) < 0)
			return -ENOMEM;
		kept.line = read->line;
		certificates_review(&kept, 1); // the trust store may have changed
		if (!may_replace(&kept, read, now_s, next->troubles[read->line])) {
			certificate_warn(read, now_s, remarks);
			install(next, &kept);
		}
		certificate_clear(&kept);
	}
	return 0;
}

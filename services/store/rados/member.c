// SPDX-License-Identifier: BSD-3-Clause
// See member.h.
#include "services/store/rados/member.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

// Every chain can compute the month that far ahead, and its key tells nothing of earlier ones.
enum { CHECK_MONTHS = 1 << 14 };

static_assert(sizeof(STORE_FORMAT_CEPH) == sizeof(STORE_FORMAT), "one write replaces it");

// ---- the folder ----

static int read_state(struct member *member, char *error)
{
	char line[64] = "";
	const ssize_t size = pread(member->format, line, sizeof(line) - 1, 0);
	if (size >= 0 && line[0] == '\0')
		member->state = MEMBER_NEW;
	else if (strcmp(line, STORE_FORMAT) == 0)
		member->state = MEMBER_LOCAL;
	else if (strcmp(line, STORE_FORMAT_CEPH) == 0)
		member->state = MEMBER_JOINED;
	else
		return pool_fail(error, -EPROTONOSUPPORT,
			"%s is in another format, which this release cannot read: start the "
			"release "
			"that wrote it, or set [store] folder to another folder",
			member->path);
	return 0;
}

static int open_files(struct member *member, char *error)
{
	const char *path = member->path;
	if (mkdir(path, 0700) == 0 || errno == EEXIST)
		member->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (member->folder >= 0)
		member->format = openat(
			member->folder, "format", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (member->format < 0)
		return pool_fail(error, -errno,
			"cannot open %s ([store] folder): %s; give the user relay-services write "
			"access",
			path, strerror(errno));
	const bool is_locked = flock(member->format, LOCK_EX | LOCK_NB) == 0;
	const int result = read_state(member, error);
	if (result == 0 && !is_locked)
		return pool_fail(error, -EBUSY,
			"%s is in use by relayctl store or by another relay-services: wait until "
			"that "
			"process has ended",
			path);
	return result;
}

int member_open(struct member *member, const char *path, char error[static STORE_ERROR_SIZE])
{
	*member = (struct member){.path = path, .folder = -1, .format = -1, .chain.fd = -1};
	const int result = open_files(member, error);
	if (result != 0)
		member_close(member);
	else // a damaged chain counts as missing, because another machine can replace it
		(void)chain_open(&member->chain, member->folder, 0, false);
	return result;
}

void member_close(struct member *member)
{
	chain_close(&member->chain);
	if (member->folder >= 0)
		close(member->folder);
	if (member->format >= 0)
		close(member->format);
	member->folder = member->format = -1;
}

bool member_has_data(const struct member *member)
{
	static const char *const patterns[] = {
		"letters/*/letters", "blobs/*/*", "piles/*/records", "records/*/records"};
	bool has_data = false;
	for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns) && !has_data; i++) {
		char pattern[PATH_MAX];
		glob_t found;
		// The descriptor keeps the folder's own name out of the pattern.
		snprintf(pattern, sizeof(pattern), "/proc/self/fd/%d/%s", member->folder,
			patterns[i]);
		has_data = glob(pattern, GLOB_NOSORT, NULL, &found) != GLOB_NOMATCH;
		globfree(&found);
	}
	return has_data;
}

int member_join(struct member *member, char error[static STORE_ERROR_SIZE])
{
	const ssize_t size = sizeof(STORE_FORMAT_CEPH) - 1;
	if (pwrite(member->format, STORE_FORMAT_CEPH, (size_t)size, 0) != size ||
		fsync(member->format) != 0 || fsync(member->folder) != 0)
		return pool_fail(error, -EIO, "cannot write %s/format: %s; check that disk",
			member->path, strerror(errno));
	member->state = MEMBER_JOINED;
	return 0;
}

// ---- the site ----

static bool check_of(const struct chain *chain, uint32_t month, uint8_t out[static 16])
{
	struct chain_keys keys;
	if (month - chain->month > 2 * CHECK_MONTHS || !chain_month_keys(chain, month, &keys))
		return false;
	crypto_generichash(out, 16, (const uint8_t *)&keys, sizeof(keys), NULL, 0);
	sodium_memzero(&keys, sizeof(keys));
	return true;
}

void member_make_facts(const struct chain *chain, uint32_t epoch_seconds, struct site_facts *out)
{
	*out = (struct site_facts){
		.epoch_seconds = epoch_seconds, .check_month = chain->month + CHECK_MONTHS};
	check_of(chain, out->check_month, out->check);
}

bool member_chain_fits(const struct chain *chain, const struct site_facts *facts)
{
	uint8_t check[sizeof(facts->check)];
	return check_of(chain, facts->check_month, check) &&
	       sodium_memcmp(check, facts->check, sizeof(check)) == 0;
}

void member_set_facts(struct transaction *site, const struct chain_keys *lasting,
	const struct site_facts *facts, const struct chain *chain)
{
	const struct site_progress progress = {
		.oldest = chain->epoch, .shard = LETTER_SHARDS, .swept_month = chain->month};
	transaction_set(site, "format", LAYOUT_FORMAT, strlen(LAYOUT_FORMAT));
	layout_set_site_value(site, lasting, SITE_FACTS, facts);
	layout_set_site_value(site, lasting, SITE_PROGRESS, &progress);
}

int member_read_facts(const struct transaction *site, const struct chain_keys *lasting,
	uint32_t epoch_seconds, struct site_facts *out, char error[static STORE_ERROR_SIZE])
{
	if (transaction_value(site, "format").size == 0)
		return -ENOENT;
	if (!layout_has_format(site, LAYOUT_FORMAT) &&
		!layout_has_format(site, LAYOUT_FORMAT_SPLIT))
		return pool_fail(error, -EPROTONOSUPPORT,
			"the Ceph pool holds a store in another format: update this machine to the "
			"release of the other machines");
	if (layout_site_value(site, lasting, SITE_FACTS, out) != 0 ||
		out->late_count > SITE_LATE_MAX)
		return pool_fail(error, -EKEYREJECTED,
			"the Ceph pool belongs to a relay with another key: give this machine the "
			"site's node.key, or name another pool in [store] rados; then restart "
			"relay-controlplane");
	if (out->epoch_seconds != epoch_seconds)
		return pool_fail(error, -EINVAL,
			"the store in Ceph has epochs of %u s: set [registration] epoch = %u, then "
			"restart relay-controlplane",
			out->epoch_seconds, out->epoch_seconds);
	return 0;
}

// SPDX-License-Identifier: BSD-3-Clause
// See stamp.h.
#include "lib/file/stamp.h"

#include <sodium.h>
#include <sys/stat.h>

#include <time.h>

// A file's times are coarse. So a file that is this young may change and keep its stamp.
enum { SETTLE_S = 2 };

uint64_t file_stamp(const char *path, bool *is_young)
{
	static const uint8_t key[crypto_shorthash_KEYBYTES];
	struct stat st;
	uint64_t stamp;
	if (stat(path, &st) != 0)
		return 0;
	const int64_t facts[] = {(int64_t)st.st_dev, (int64_t)st.st_ino, st.st_size,
		st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
	const int64_t age_s = time(NULL) - st.st_ctim.tv_sec;
	*is_young |= age_s > -SETTLE_S && age_s < SETTLE_S;
	crypto_shorthash((uint8_t *)&stamp, (const uint8_t *)facts, sizeof(facts), key);
	return stamp;
}

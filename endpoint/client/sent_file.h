// SPDX-License-Identifier: BSD-3-Clause
// The file that br_send_file reads. All that is read of it is of one version: once another
// program has written to it, nothing more is read. Writes through a memory mapping may escape that.
#pragma once

#include "endpoint/client/sent_file_spool.h"
#include "endpoint/transfer.h"

#include <sys/stat.h>

struct sent_file {
	int fd;          // -1: none
	int writes;      // inotify; -1: none
	struct stat was; // when it was opened
	bool changed;
	bool spooled; // fd is an encrypted copy: use only sent_file_read
	uint8_t key[SPOOL_KEY_SIZE];
};

// Opens it, and fills in the offer's kind, size and name. A result other than BR_OK:
// said why. Call sent_file_close in either case. The path "-" is standard input, which gets the
// name "stdin". A folder becomes NAME.tar.
int sent_file_open(struct operation *op, struct sent_file *file, const char *path,
	struct endpoint_offer *offer);
// Reads `size` bytes from offset on. False: it has changed, or cannot be read.
bool sent_file_read(struct sent_file *file, uint64_t offset, uint8_t *out, size_t size);
// Tells people why sent_file_read has failed. Static.
const char *sent_file_trouble(const struct sent_file *file);
void sent_file_close(struct sent_file *file);

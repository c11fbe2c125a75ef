// SPDX-License-Identifier: BSD-3-Clause
// The file that br_send_file reads. Reads fail once another program has written to it, so versions
// are never mixed. Writes through a memory mapping may go unnoticed.
#pragma once

#include "endpoint/client/store/sent_file_spool.h"
#include "endpoint/transfer.h"

#include <sys/stat.h>

struct sent_file {
	int fd;          // the open file, or -1
	int writes;      // inotify descriptor that detects writes to the file, or -1
	struct stat was; // the file's status when it was opened
	// If not NULL, the contents come from this buffer instead of fd. Only an upload to a relay
	// supports this. A transfer to a recipient who is online does not.
	const uint8_t *memory;
	bool changed, is_unreadable;
	bool spooled; // fd is an encrypted temporary copy, so read it only with sent_file_read
	uint8_t key[SPOOL_KEY_SIZE];
};

// Opens the file, and writes its kind, size and name to *offer, which describes it to the
// recipient. The path "-" is standard input, which gets the name "stdin". A folder is sent as
// NAME.tar. Returns BR_OK, or a failure that is already reported. Call sent_file_close in either
// case.
[[nodiscard]] int sent_file_open(struct operation *op, struct sent_file *file, const char *path,
	struct endpoint_offer *offer);
// Reads `size` bytes from offset on. Returns false if the file has changed, or cannot be read.
bool sent_file_read(struct sent_file *file, uint64_t offset, uint8_t *out, size_t size);
// Returns the reason why sent_file_read has failed. If it has not, the caller has found a change.
struct reason sent_file_trouble(const struct sent_file *file);
void sent_file_close(struct sent_file *file);

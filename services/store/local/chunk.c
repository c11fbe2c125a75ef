// SPDX-License-Identifier: BSD-3-Clause
// See chunk.h.
#include "services/store/local/chunk.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static off_t place_of(uint32_t block)
{
	return CHUNK_HEADER_SIZE + (off_t)block * CHUNK_SEALED_SIZE;
}

static int write_at(int fd, const void *bytes, size_t size, off_t at)
{
	errno = 0;
	return pwrite(fd, bytes, size, at) == (ssize_t)size ? 0 : errno ? -errno : -ENOSPC;
}

// ---- life ----

int chunk_make(struct chunk *chunk, struct spares *spares, int folder, const char *name,
	const struct chunk_header *header, const uint8_t secret[static 32])
{
	uint8_t page[CHUNK_HEADER_SIZE] = {0};
	*chunk = (struct chunk){.fd = spares_make_file(spares, folder, name), .header = *header};
	if (chunk->fd < 0)
		return -errno;
	seal_chunk_key(&chunk->header, secret, chunk->key);
	memcpy(page, &chunk->header, sizeof(chunk->header));
	int result = write_at(chunk->fd, page, sizeof(page), 0);
	if (result == 0)
		return 0;
	unlinkat(folder, name, 0);
	chunk_close(chunk);
	return result;
}

static int open_with(struct chunk *chunk, int folder, const char *name,
	const uint8_t secret[static 32], int access)
{
	struct stat st;
	*chunk = (struct chunk){.fd = openat(folder, name, access | O_CLOEXEC | O_NOFOLLOW)};
	if (chunk->fd < 0)
		return -errno;
	fcntl(chunk->fd, F_SETFL,
		O_NOATIME); // as a flag of openat, it fails on another user's file
	const ssize_t read = pread(chunk->fd, &chunk->header, sizeof(chunk->header), 0);
	if (read < 0 || fstat(chunk->fd, &st) != 0 || read != sizeof(chunk->header) ||
		!seal_chunk_is_sound(&chunk->header)) {
		const int result = read < 0 ? -errno : -EBADMSG;
		chunk_close(chunk);
		return result;
	}
	const off_t size = st.st_size < CHUNK_HEADER_SIZE ? 0 : st.st_size - CHUNK_HEADER_SIZE;
	const off_t blocks = size / CHUNK_SEALED_SIZE;
	const uint32_t most = chunk->header.size / SERVICES_BLOCK_SIZE;
	chunk->blocks = blocks < most ? (uint32_t)blocks : most;
	seal_chunk_key(&chunk->header, secret, chunk->key);
	return 0;
}

int chunk_open_file(
	struct chunk *chunk, int folder, const char *name, const uint8_t secret[static 32])
{
	return open_with(chunk, folder, name, secret, O_RDWR);
}

int chunk_open_readonly(
	struct chunk *chunk, int folder, const char *name, const uint8_t secret[static 32])
{
	return open_with(chunk, folder, name, secret, O_RDONLY);
}

int chunk_resume_writing(struct chunk *chunk, const uint8_t run[static 16])
{
	uint32_t whole = 0;
	if (memcmp(chunk->header.run, run, sizeof(chunk->header.run)) == 0)
		return 0;
	uint8_t *block = malloc(CHUNK_SEALED_SIZE);
	if (!block)
		return -ENOMEM;
	while (whole < chunk->blocks && chunk_read(chunk, whole, block) == 0)
		whole++;
	free(block);
	chunk->blocks = whole;
	memcpy(chunk->header.run, run, sizeof(chunk->header.run));
	if (ftruncate(chunk->fd, place_of(whole)) != 0)
		return -errno;
	return write_at(
		chunk->fd, run, sizeof(chunk->header.run), offsetof(struct chunk_header, run));
}

void chunk_close(struct chunk *chunk)
{
	if (chunk->fd >= 0)
		close(chunk->fd);
	sodium_memzero(chunk, sizeof(*chunk));
	chunk->fd = -1;
}

int chunk_remove(int folder, const char *name)
{
	static const uint8_t zeros[CHUNK_HEADER_SIZE];
	int fd = openat(folder, name, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return -errno;
	int result = write_at(fd, zeros, sizeof(zeros), 0);
	if (result == 0 && fdatasync(fd) != 0)
		result = -errno;
	close(fd);
	if (unlinkat(folder, name, 0) != 0)
		return -errno;
	return result;
}

// ---- data ----

int chunk_write(struct chunk *chunk, uint8_t block[static CHUNK_SEALED_SIZE])
{
	if (chunk_stored(chunk) >= chunk->header.size)
		return -EFBIG;
	seal_block(chunk->key, chunk->blocks, block);
	int result = write_at(chunk->fd, block, CHUNK_SEALED_SIZE, place_of(chunk->blocks));
	if (result == 0)
		chunk->blocks++;
	return result;
}

int chunk_sync(struct chunk *chunk)
{
	static const uint8_t none[sizeof(chunk->header.run)];
	if (fdatasync(chunk->fd) == 0)
		return 0;
	const int result = -errno;
	// The kernel takes its copy for written, and would show it to us.
	posix_fadvise(chunk->fd, 0, 0, POSIX_FADV_DONTNEED);
	write_at(chunk->fd, none, sizeof(none), offsetof(struct chunk_header, run));
	return result;
}

int chunk_read(const struct chunk *chunk, uint32_t number, uint8_t block[static CHUNK_SEALED_SIZE])
{
	ssize_t size = pread(chunk->fd, block, CHUNK_SEALED_SIZE, place_of(number));
	if (size < 0)
		return -errno;
	return size == CHUNK_SEALED_SIZE && seal_block_open(chunk->key, number, block) ? 0
										       : -EBADMSG;
}

int chunk_release(struct chunk *chunk, const uint8_t mark[static CHUNK_MARK_SIZE], unsigned *left)
{
	static const uint8_t zeros[CHUNK_MARK_SIZE];
	const int at = seal_chunk_reader(&chunk->header, mark);
	if (at < 0)
		return -ENOENT;
	int result = write_at(chunk->fd, zeros, sizeof(zeros),
		(off_t)offsetof(struct chunk_header, reader) + (off_t)at * CHUNK_MARK_SIZE);
	if (result == 0 && fdatasync(chunk->fd) != 0)
		result = -errno;
	// Others may have written their own mark meanwhile.
	if (result == 0 &&
		pread(chunk->fd, chunk->header.reader, sizeof(chunk->header.reader),
			offsetof(struct chunk_header, reader)) != sizeof(chunk->header.reader))
		result = -EIO;
	*left = 0;
	for (unsigned i = 0; i < chunk->header.readers; i++)
		*left += !sodium_is_zero(chunk->header.reader[i], CHUNK_MARK_SIZE);
	return result;
}

// SPDX-License-Identifier: BSD-3-Clause
// See library_copy.h.
#include "lib/host/library_copy.h"

#include <sys/mman.h>

#include <dlfcn.h>
#include <elf.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { PAGE = 4096 };

// Compares the first page, which has the program headers and the build ID.
static bool same_build(int file, const uint8_t *original)
{
	uint8_t page[PAGE];
	return pread(file, page, PAGE, 0) == PAGE && memcmp(page, original, PAGE) == 0;
}

static bool segment_copy(
	const Elf64_Phdr *segment, int file, const uint8_t *original, uint8_t *copy)
{
	const size_t before = segment->p_vaddr % PAGE, size = before + segment->p_memsz;
	uint8_t *pages = copy + segment->p_vaddr - before;
	if (segment->p_type == PT_GNU_RELRO)
		return mprotect(pages, size - size % PAGE, PROT_READ) == 0;
	if (segment->p_type != PT_LOAD)
		return true;
	if (!(segment->p_flags & PF_W))
		return mmap(pages, size, PROT_READ | (segment->p_flags & PF_X ? PROT_EXEC : 0),
			       MAP_PRIVATE | MAP_FIXED, file,
			       (off_t)(segment->p_offset - before)) != MAP_FAILED;
	if (mprotect(pages, size, PROT_READ | PROT_WRITE) != 0)
		return false;
	memcpy(pages + before, original + segment->p_vaddr, segment->p_memsz);
	return true;
}

static uintptr_t image_copy(int file, const uint8_t *original)
{
	const Elf64_Ehdr *header = (const void *)original;
	const Elf64_Phdr *segments = (const void *)(original + header->e_phoff);
	size_t size = 0;
	// The ELF specification has loadable segments in ascending order.
	for (unsigned i = 0; i < header->e_phnum; i++)
		if (segments[i].p_type == PT_LOAD)
			size = segments[i].p_vaddr + segments[i].p_memsz;
	uint8_t *copy = mmap(NULL, size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (copy == MAP_FAILED)
		return 0;
	for (unsigned i = 0; i < header->e_phnum; i++)
		if (!segment_copy(&segments[i], file, original, copy)) {
			munmap(copy, size);
			return 0;
		}
	return (uintptr_t)copy - (uintptr_t)original;
}

uintptr_t library_copy(const void *function)
{
	Dl_info library;
	if (dladdr(function, &library) == 0)
		return 0;
	const int file = open(library.dli_fname, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return 0;
	const uintptr_t distance =
		same_build(file, library.dli_fbase) ? image_copy(file, library.dli_fbase) : 0;
	close(file);
	return distance;
}

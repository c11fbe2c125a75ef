// SPDX-License-Identifier: BSD-3-Clause
// The appliance's updates: any bytes as the lines at their beginning, whose signature counts as
// good, and as a kernel file. Held: both parts lie one behind the other, and texts end.
//
// topic: relayctl
// wrap: crypto_sign_verify_detached
// inputs: 500
#include "controlplane/relayctl/image/image_place.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int __wrap_crypto_sign_verify_detached(const unsigned char *signature, const unsigned char *message,
	unsigned long long size, const unsigned char *key);
int __wrap_crypto_sign_verify_detached(const unsigned char *signature, const unsigned char *message,
	unsigned long long size, const unsigned char *key)
{
	(void)signature;
	(void)message;
	(void)key;
	return size > 0 ? 0 : -1;
}

static void require(int condition)
{
	if (!condition)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static int kernel = -1;
	static const uint8_t keys[1][IMAGE_KEY_SIZE];
	struct image_file file;
	struct image_place place;
	char text[300], value[40];

	if (image_file_parse(
		    data, size < IMAGE_HEAD_SIZE ? size : IMAGE_HEAD_SIZE, keys, 1, &file) == 0) {
		require(strnlen(file.version, sizeof(file.version)) < sizeof(file.version));
		require(file.root.begin <= size && file.version[0] != 0);
		require(file.kernel.begin == file.root.begin + file.root.size);
	}
	if (kernel < 0)
		kernel = memfd_create("kernel", MFD_CLOEXEC);
	require(ftruncate(kernel, 0) == 0 && pwrite(kernel, data, size, 0) == (ssize_t)size);
	memset(text, 1, sizeof(text));
	if (image_kernel_section(kernel, ".osrel", text, sizeof(text)) == 0) {
		require(strnlen(text, sizeof(text)) < sizeof(text));
		if (image_value(text, "VERSION_ID", value, sizeof(value)))
			require(strlen(value) < sizeof(value));
		require(image_place_parse(text, &place) <= 0);
	}
	return 0;
}

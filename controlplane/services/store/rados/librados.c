// SPDX-License-Identifier: BSD-3-Clause
// See librados.h.
#include "controlplane/services/store/rados/librados.h"

#include <dlfcn.h>
#include <stddef.h>

struct librados librados;

#define ENTRY(name) {"rados_" #name, offsetof(struct librados, name)},

const char *librados_load(void)
{
	static const struct {
		const char *name;
		size_t at;
	} functions[] = {LIBRADOS_FUNCTIONS(ENTRY)};
	static bool is_loaded;
	if (is_loaded)
		return NULL;
	void *library = dlopen("librados.so.2", RTLD_NOW | RTLD_NODELETE);
	if (!library)
		return dlerror();
	for (size_t i = 0; i < sizeof(functions) / sizeof(*functions); i++) {
		void *function = dlsym(library, functions[i].name);
		if (!function)
			return dlerror();
		memcpy((char *)&librados + functions[i].at, &function, sizeof(function));
	}
	is_loaded = true;
	return NULL;
}

// SPDX-License-Identifier: BSD-3-Clause
// See librados.h.
#include "services/store/rados/librados.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>

enum { LOADER_STACK_SIZE = 8 << 20 }; // as a main thread has

struct librados librados;

#define ENTRY(name) {"rados_" #name, offsetof(struct librados, name)},

// Returns NULL, or a copy of the loader's message, because the original ends with the thread.
static void *load(void *unused)
{
	static const struct {
		const char *name;
		size_t at;
	} functions[] = {LIBRADOS_FUNCTIONS(ENTRY)};
	static char message[256];
	(void)unused;
	void *library = dlopen("librados.so.2", RTLD_NOW | RTLD_NODELETE), *function = library;
	for (size_t i = 0; function && i < sizeof(functions) / sizeof(*functions); i++) {
		function = dlsym(library, functions[i].name);
		memcpy((char *)&librados + functions[i].at, &function, sizeof(function));
	}
	if (function)
		return NULL;
	snprintf(message, sizeof(message), "%s", dlerror());
	return message;
}

// Loads on a thread of its own, because Ceph's constructors overflow the stack of a job's thread.
const char *librados_load(void)
{
	static bool is_loaded;
	pthread_attr_t attributes;
	pthread_t thread;
	void *message = "no thread can be started to load it";
	if (is_loaded)
		return NULL;
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, LOADER_STACK_SIZE);
	if (pthread_create(&thread, &attributes, load, NULL) == 0)
		pthread_join(thread, &message);
	pthread_attr_destroy(&attributes);
	is_loaded = !message;
	return message;
}

// SPDX-License-Identifier: BSD-3-Clause
// The sets stay until the process ends. The dynamic linker has room for about ten copies of the
// library; further workers share them. A copy takes 1 ms and 300 KB, its code being that of the
// first.
#include "dataplane/table/ciphers.h"

#include <dlfcn.h>

const IMB_MGR *ciphers[WORKERS_MAX];

// Has a library choose its functions. On a CPU that it cannot use, it leaves them NULL.
static const IMB_MGR *fill(
	IMB_MGR *made, __typeof__(init_mb_mgr_auto) *init, __typeof__(free_mb_mgr) *end)
{
	IMB_ARCH chosen = IMB_ARCH_NONE;
	if (made == NULL)
		return NULL;
	init(made, &chosen);
	if (chosen != IMB_ARCH_NONE && chosen != IMB_ARCH_NOAESNI)
		return made;
	end(made);
	return NULL;
}

// NULL: there is no room for another copy.
static const IMB_MGR *of_a_copy(void)
{
	void *copy = dlmopen(LM_ID_NEWLM, "libIPSec_MB.so.1", RTLD_NOW | RTLD_LOCAL);
	if (copy == NULL)
		return NULL;
	__typeof__(alloc_mb_mgr) *make = dlsym(copy, "alloc_mb_mgr");
	__typeof__(init_mb_mgr_auto) *init = dlsym(copy, "init_mb_mgr_auto");
	__typeof__(free_mb_mgr) *end = dlsym(copy, "free_mb_mgr");
	return make != NULL && init != NULL && end != NULL ? fill(make(0), init, end) : NULL;
}

bool ciphers_open(unsigned workers)
{
	static unsigned own = 1; // workers with a set of their own
	if (ciphers[0] == NULL)
		ciphers[0] = fill(alloc_mb_mgr(0), init_mb_mgr_auto, free_mb_mgr);
	if (ciphers[0] == NULL)
		return false;
	const bool writes = imb_get_version() < IMB_VERSION(1, 4, 0);
	for (unsigned w = 1; w < workers; w++) {
		if (ciphers[w] != NULL)
			continue;
		if (writes && own == w)
			ciphers[w] = of_a_copy();
		if (ciphers[w] != NULL)
			own++;
		else
			ciphers[w] = ciphers[w % own];
	}
	return true;
}

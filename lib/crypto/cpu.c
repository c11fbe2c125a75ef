// SPDX-License-Identifier: BSD-3-Clause
// See cpu.h.
#include "lib/crypto/cpu.h"

#ifdef __aarch64__
#include <sys/auxv.h>
#endif

bool cpu_has_avx2(void)
{
#ifdef __x86_64__
	return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi") &&
	       __builtin_cpu_supports("bmi2");
#else
	return false;
#endif
}

bool cpu_has_avx512(void)
{
#ifdef __x86_64__
	return cpu_has_avx2() && __builtin_cpu_supports("avx512f") &&
	       __builtin_cpu_supports("avx512vl");
#else
	return false;
#endif
}

bool cpu_has_clmul(void)
{
#ifdef __x86_64__
	return __builtin_cpu_supports("pclmul");
#elif defined(__aarch64__)
	return getauxval(AT_HWCAP) & HWCAP_PMULL; // it implies AES
#else
	return false;
#endif
}

// SPDX-License-Identifier: BSD-3-Clause
// Makes a program believe that the CPU has no PCLMULQDQ. The Makefile links a control plane with
// it. wrap: cpu_has_clmul

bool __wrap_cpu_has_clmul(void);

bool __wrap_cpu_has_clmul(void)
{
	return false;
}

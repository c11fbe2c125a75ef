// SPDX-License-Identifier: BSD-3-Clause
// What port_calls.c changes of the AF_XDP driver's system calls, as far as it has to be told.
#pragma once

// While on, the driver takes receive queues for combined ones, if the interface has only the
// former. Main lcore, around making the device.
void port_calls_combine(bool on);

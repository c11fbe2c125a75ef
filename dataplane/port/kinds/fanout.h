// SPDX-License-Identifier: BSD-3-Clause
// Tells fanout.c about the AF_PACKET port that is made next. Main lcore.
#pragma once

// Sets the number of the port's sockets. A single socket joins no fan-out group, because the kernel
// would hash each packet and probe the ring, only to choose that socket.
void fanout_expect(unsigned sockets);

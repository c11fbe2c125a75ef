// SPDX-License-Identifier: BSD-3-Clause
// Makes each port follow the MTU of its kernel interface or TAP. A port that cannot carry a higher
// MTU is opened again. If its buffers are too small, the dataplane restarts. If neither can help, a
// TAP gets the port's MTU back, and another interface gets a warning. Main lcore.
#pragma once

#include <stdint.h>

struct dataplane;
struct port;

// Call it each second. now_ms: dataplane_now_ms clock.
void mtus_follow(struct dataplane *dataplane, struct port *port, uint64_t now_ms);

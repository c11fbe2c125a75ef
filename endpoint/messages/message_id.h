// SPDX-License-Identifier: BSD-3-Clause
// The size in bytes of a message id. The sender picks the id at random, and uses it for all retries
// on all transports.
#pragma once

enum { MESSAGE_ID_SIZE = 16 };

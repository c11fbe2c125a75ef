// SPDX-License-Identifier: BSD-3-Clause
// A message has one random id, which is the same on each transport and each try.
#pragma once

enum { MESSAGE_ID_SIZE = 16 };

// SPDX-License-Identifier: BSD-3-Clause
// Adds the error numbers of Linux that the client uses and WASI lacks.
#pragma once

#define EKEYREJECTED 129
#define ETIME        130

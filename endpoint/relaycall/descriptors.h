// SPDX-License-Identifier: BSD-3-Clause
// The standard input, output and error as relaycall inherits them. Their flags belong to the shell,
// so none is changed and none is assumed.
#pragma once

// Prepares all three, before any file is opened. A closed one keeps its number and stays unusable.
// stdout and stderr wait for room also where the descriptor does not block.
void descriptors_adopt(void);

// SPDX-License-Identifier: BSD-3-Clause
// Carries the BPF objects inside the binary, so that program and loader cannot be of two versions.

#include "ebpf/embed.h"

// libelf reads the headers of these objects in place, so they are aligned.
alignas(8) const unsigned char steer_xdp_object[] = {
#embed "../build/obj/ebpf/steer.bpf.o"
};
const size_t steer_xdp_object_length = sizeof(steer_xdp_object);
alignas(8) const unsigned char steer_cache_object[] = {
#embed "../build/obj/ebpf/cache.bpf.o"
};
const size_t steer_cache_object_length = sizeof(steer_cache_object);
alignas(8) const unsigned char steer_tc_object[] = {
#embed "../build/obj/ebpf/steer_tc.bpf.o"
};
const size_t steer_tc_object_length = sizeof(steer_tc_object);
alignas(8) const unsigned char steer_lookup_object[] = {
#embed "../build/obj/ebpf/door.bpf.o"
};
const size_t steer_lookup_object_length = sizeof(steer_lookup_object);

// SPDX-License-Identifier: BSD-3-Clause
// The functions of librados that the store calls. The library is loaded at its first use, so a
// relay without [store] rados needs no package of Ceph.
#pragma once

#include <rados/librados.h>

// clang-format off
#define LIBRADOS_FUNCTIONS(X) \
	X(create) X(conf_read_file) X(conf_get) X(conf_set) X(connect) X(shutdown) \
	X(ioctx_create) X(ioctx_set_namespace) X(ioctx_destroy) X(mon_command) X(buffer_free) \
	X(aio_create_completion2) X(aio_wait_for_complete) X(aio_is_complete) \
	X(aio_get_return_value) X(aio_release) \
	X(create_read_op) X(release_read_op) X(aio_read_op_operate) X(read_op_read) \
	X(read_op_omap_get_vals2) X(read_op_omap_get_vals_by_keys) X(omap_get_next2) X(omap_get_end) \
	X(create_write_op) X(release_write_op) X(aio_write_op_operate) X(write_op_create) \
	X(write_op_assert_exists) X(write_op_remove) X(write_op_write) X(write_op_truncate) \
	X(write_op_omap_cmp) X(write_op_omap_set) X(write_op_omap_rm_keys) X(write_op_omap_rm_range2) \
	X(object_list_begin) X(object_list_end) X(object_list_slice) X(object_list) \
	X(object_list_free) X(object_list_cursor_cmp) X(object_list_cursor_free) \
	X(aio_watch2) X(unwatch2) X(watch_check) X(aio_notify) X(notify_ack)
// clang-format on

#define LIBRADOS_MEMBER(name) __typeof__(rados_##name) *(name);
extern struct librados {
	LIBRADOS_FUNCTIONS(LIBRADOS_MEMBER)
} librados;

// Fills `librados`. Returns NULL, or the loader's message. One thread at a time may call it.
const char *librados_load(void);

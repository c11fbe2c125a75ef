// SPDX-License-Identifier: BSD-3-Clause
// Includes ngtcp2. The code uses the names of version 1, and this file maps them to those of
// version 0.12, which Debian 12 has.
#pragma once

#include <ngtcp2/ngtcp2.h>

#if NGTCP2_VERSION_NUM < 0x010000
#define ngtcp2_ccerr                 ngtcp2_connection_close_error
#define ngtcp2_ccerr_default         ngtcp2_connection_close_error_default
#define ngtcp2_ccerr_set_liberr      ngtcp2_connection_close_error_set_transport_error_liberr
#define ngtcp2_ccerr_set_tls_alert   ngtcp2_connection_close_error_set_transport_error_tls_alert
#define ngtcp2_conn_info             ngtcp2_conn_stat
#define ngtcp2_conn_get_conn_info    ngtcp2_conn_get_conn_stat
#define ngtcp2_encryption_level      ngtcp2_crypto_level
#define NGTCP2_ENCRYPTION_LEVEL_1RTT NGTCP2_CRYPTO_LEVEL_APPLICATION

#define ngtcp2_conn_shutdown_stream(conn, flags, id, error)                                        \
	ngtcp2_conn_shutdown_stream(conn, id, error)
#endif

# SPDX-License-Identifier: BSD-3-Clause
blindrelay_uses_acme: "{{ (blindrelay_acme ~ '/acme.conf.j2') is file }}"
blindrelay_all_packages: "{{ blindrelay_packages + (['uacme', 'socat', 'openssl', 'curl'] if blindrelay_uses_acme else []) }}"
# For the template: a file that names a missing certificate would be refused.
blindrelay_has_certificate: "{{ blindrelay_pem.stat.exists }}"

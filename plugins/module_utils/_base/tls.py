# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Which servers a TLS client trusts, and why it did not trust one."""

from __future__ import annotations

import ssl

from .pem import pem_path

# OpenSSL's X509_V_FLAG_PARTIAL_CHAIN. Python names it from 3.10 on.
_PARTIAL_CHAIN = 0x80000
# OpenSSL's verification errors.
_NOT_YET, _EXPIRED = 9, 10
_OTHER_NAME = (62, 64)
_NO_ISSUER = (2, 7, 18, 19, 20, 21)


def client_context(ca_cert: str | None) -> ssl.SSLContext:
    """A context that verifies chains and names like the `nats` CLI, on every Python. Raises OSError.

    Without `ca_cert`, it trusts the CAs of the system.
    """
    return with_common_rules(ssl.create_default_context(cafile=pem_path(ca_cert) if ca_cert else None))


def with_common_rules(context: ssl.SSLContext) -> ssl.SSLContext:
    """Python 3.13 demands extensions that `openssl req -x509` omits. Older ones do not trust an intermediate CA."""
    context.verify_flags = context.verify_flags & ~ssl.VERIFY_X509_STRICT | _PARTIAL_CHAIN
    return context


def why_unverified(error: ssl.SSLCertVerificationError, ca_cert: str | None) -> tuple[str, str]:
    """The cause and the remedy for a server whose certificate failed verification."""
    code, reason = error.verify_code, error.verify_message
    if code == _EXPIRED:
        return "its certificate has expired", "Renew the certificate, or correct this host's clock if it is wrong"
    if code == _NOT_YET:
        return "its certificate is not valid yet", "Check the clocks of this host and the certificate issuer"
    if code in _OTHER_NAME:
        return f"its certificate does not match the host name ({reason})", "Use a host name listed in the certificate"
    if code not in _NO_ISSUER:
        return f"its certificate chain failed verification ({reason})", "Reissue the invalid certificate"
    if ca_cert:
        cause = f"its certificate is not signed by the CA in {ca_cert} ({reason})"
        return cause, "Set ca_cert to the certificate of the issuing CA"
    cause = f"its certificate is signed by an unknown CA ({reason})"
    return cause, "Set ca_cert to the certificate of the issuing CA"

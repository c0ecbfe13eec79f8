"""Reads the certificates of certificate authorities from files in various encodings."""

import re
import ssl

BLOCK = re.compile("-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", re.DOTALL)


def context(path: "str | None") -> ssl.SSLContext:
    """Returns a TLS context that trusts the authorities in the PEM file at ``path``. If it is None, trusts the
    system's.

    OpenSSL ignores a certificate that follows a byte-order mark, or that begins on the line on which another one ends.
    It cannot read UTF-16 at all. So the certificates are extracted here.
    """
    if path is None:
        return ssl.create_default_context()
    with open(path, "rb") as file:
        raw = file.read()
    wide = raw[:2] in (b"\xff\xfe", b"\xfe\xff")
    found = BLOCK.findall(raw.decode("utf-16" if wide else "utf-8", errors="replace"))
    if not found:  # let OpenSSL read the file, or explain what is wrong with it
        return ssl.create_default_context(cafile=path)
    return ssl.create_default_context(cadata=b"".join(map(ssl.PEM_cert_to_DER_cert, found)))

"""Reads the certificates of certificate authorities."""

import ssl


def context(path: "str | None") -> ssl.SSLContext:
    """Returns a TLS context that trusts the authorities in the PEM file at ``path``, or else the system's."""
    try:
        return ssl.create_default_context(cafile=path)
    except ssl.SSLError as error:
        raise OSError(
            f"{path} must contain certificates in the PEM format: save it as UTF-8, not UTF-16, and put each BEGIN "
            f"and END on a line of its own ({error.reason})"
        ) from error
    except OSError as error:
        raise OSError(error.errno, error.strerror, path) from None  # adds the file's name

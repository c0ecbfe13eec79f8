"""Encrypts short texts. It uses only the standard library, which has no AES.

From the secret and a random salt, HKDF-SHA-256 (RFC 5869) derives a key for HMAC-SHA-256, and a key stream as long as
the text. The text is first encrypted, then authenticated. The result consists of the salt, the MAC and the encrypted
text. The MAC authenticates the other two parts. The secret must have the strength of a key: a token is sufficient, a
password is not.
"""

import hmac
import secrets
from hashlib import sha256
from typing import Optional, Tuple

SIZE = 32  # bytes of the salt, of the MAC, and of the MAC's key


def seal(secret: bytes, purpose: bytes, text: bytes) -> bytes:
    """Encrypts a text. Decryption needs the same secret and purpose."""
    salt = secrets.token_bytes(SIZE)
    key, stream = _keys(secret, salt, purpose, len(text))
    encrypted = _xor(text, stream)
    return salt + hmac.digest(key, salt + encrypted, "sha256") + encrypted


def unseal(secret: bytes, purpose: bytes, sealed: bytes) -> Optional[bytes]:
    """Decrypts a text. Returns None if the secret or the purpose differs, or if the text was modified."""
    salt, mac, encrypted = sealed[:SIZE], sealed[SIZE : 2 * SIZE], sealed[2 * SIZE :]
    key, stream = _keys(secret, salt, purpose, len(encrypted))
    if not hmac.compare_digest(mac, hmac.digest(key, salt + encrypted, "sha256")):
        return None
    return _xor(encrypted, stream)


def hkdf(secret: bytes, salt: bytes, purpose: bytes, length: int) -> bytes:
    """Derives up to 8,160 bytes from a secret (RFC 5869 with SHA-256)."""
    if length > 255 * sha256().digest_size:
        raise ValueError(f"HKDF cannot derive {length} bytes")
    pseudorandom_key = hmac.digest(salt, secret, "sha256")
    block, derived = b"", b""
    while len(derived) < length:
        block = hmac.digest(pseudorandom_key, block + purpose + bytes([len(derived) // 32 + 1]), "sha256")
        derived += block
    return derived[:length]


def _keys(secret: bytes, salt: bytes, purpose: bytes, length: int) -> Tuple[bytes, bytes]:
    # The MAC's key must come first. If it came after the key stream, its position would depend on the length of the
    # text, and the bytes that are the MAC's key for a short text would encrypt a part of a longer one.
    derived = hkdf(secret, salt, purpose, SIZE + length)
    return derived[:SIZE], derived[SIZE:]


def _xor(text: bytes, stream: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(text, stream))

"""Bodies of MinIO's admin API as its clients seal them, by code that is not ours: libargon2 and libcrypto. Up to 16 KiB: one piece."""
import ctypes
import ctypes.util
import functools
import os

SALT, NONCE, TAG, KEY = 32, 8, 16, 32
GET_TAG, SET_TAG = 0x10, 0x11  # of EVP_CIPHER_CTX_ctrl
LAST = b"\x80"


@functools.cache
def library(name, plain):
    return ctypes.CDLL(ctypes.util.find_library(name) or plain)


def key_of(secret, salt):
    """One pass, 64 MiB, four lanes."""
    key = ctypes.create_string_buffer(KEY)
    status = library("argon2", "libargon2.so.1").argon2id_hash_raw(
        1, 65536, 4, secret, ctypes.c_size_t(len(secret)), salt, ctypes.c_size_t(len(salt)), key, ctypes.c_size_t(KEY))
    if status != 0:
        raise AssertionError(f"argon2: {status}")
    return key.raw


def aes_gcm(key, nonce, beside, text, tag=None):
    """(text, tag): encrypted, or opened where a tag is given."""
    crypto = library("crypto", "libcrypto.so.3")
    crypto.EVP_CIPHER_CTX_new.restype = crypto.EVP_aes_256_gcm.restype = ctypes.c_void_p
    context = ctypes.c_void_p(crypto.EVP_CIPHER_CTX_new())
    out, made, length = ctypes.create_string_buffer(len(text) + TAG), ctypes.create_string_buffer(tag or bytes(TAG), TAG), ctypes.c_int()
    cipher = ctypes.c_void_p(crypto.EVP_aes_256_gcm())
    ok = crypto.EVP_CipherInit_ex(context, cipher, None, key, nonce, int(tag is None)) == 1
    for data, target in ((beside, None), (text, out)):
        ok = ok and (not data or crypto.EVP_CipherUpdate(context, target, ctypes.byref(length), data, len(data)) == 1)
    ok = ok and (tag is None or crypto.EVP_CIPHER_CTX_ctrl(context, SET_TAG, TAG, made) == 1)
    rest = ctypes.create_string_buffer(TAG)
    ok = ok and crypto.EVP_CipherFinal_ex(context, rest, ctypes.byref(length)) == 1
    ok = ok and (tag is not None or crypto.EVP_CIPHER_CTX_ctrl(context, GET_TAG, TAG, made) == 1)
    crypto.EVP_CIPHER_CTX_free(context)
    if not ok:
        raise AssertionError("libcrypto refuses")
    return out.raw[:len(text)], made.raw


def piece(key, nonce):
    """What the only piece goes with: its nonce, and what is authenticated beside it."""
    return nonce + b"\1\0\0\0", LAST + aes_gcm(key, nonce + bytes(4), b"", b"")[1]


def seal(secret, text):
    salt, nonce = os.urandom(SALT), os.urandom(NONCE)
    key = key_of(secret.encode(), salt)
    return salt + b"\0" + nonce + b"".join(aes_gcm(key, *piece(key, nonce), text))


def unseal(secret, body):
    key, nonce = key_of(secret.encode(), body[:SALT]), body[SALT + 1:SALT + 1 + NONCE]
    return aes_gcm(key, *piece(key, nonce), body[SALT + 1 + NONCE:-TAG], body[-TAG:])[0]

// The hash functions of RabbitMQ's passwords, from the system: libmd on Linux (Package.swift links it), CommonCrypto on
// macOS. Each function writes the digest of `count` bytes: 16, 32 or 64 bytes.
#pragma once
#include <stddef.h>
#include <stdint.h>

#ifdef __APPLE__
#include <CommonCrypto/CommonDigest.h>

#pragma clang diagnostic push
// MD5 is deprecated, and needed only for users that RabbitMQ made before 3.6.
#pragma clang diagnostic ignored "-Wdeprecated-declarations"
static inline void warren_md5(const uint8_t *bytes, size_t count, uint8_t *digest) {
    CC_MD5(bytes, (CC_LONG)count, digest);
}
#pragma clang diagnostic pop

static inline void warren_sha256(const uint8_t *bytes, size_t count, uint8_t *digest) {
    CC_SHA256(bytes, (CC_LONG)count, digest);
}

static inline void warren_sha512(const uint8_t *bytes, size_t count, uint8_t *digest) {
    CC_SHA512(bytes, (CC_LONG)count, digest);
}
#else
#include <sys/types.h>

#include <md5.h>
#include <sha2.h>

static inline void warren_md5(const uint8_t *bytes, size_t count, uint8_t *digest) {
    MD5_CTX context;
    MD5Init(&context);
    MD5Update(&context, bytes, count);
    MD5Final(digest, &context);
}

static inline void warren_sha256(const uint8_t *bytes, size_t count, uint8_t *digest) {
    SHA2_CTX context;
    SHA256Init(&context);
    SHA256Update(&context, bytes, count);
    SHA256Final(digest, &context);
}

static inline void warren_sha512(const uint8_t *bytes, size_t count, uint8_t *digest) {
    SHA2_CTX context;
    SHA512Init(&context);
    SHA512Update(&context, bytes, count);
    SHA512Final(digest, &context);
}
#endif

/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The two checksums of the format, a byte at a time over constant tables:
 * what they cover is one block per log flush, one rgrp header, one name.  A log
 * header ends in zeroes, which are skipped: a new journal is all headers.
 */

#include "ondisk.h"

/*
 * A CRC is linear: the entry of a byte is the XOR of the entries of its bits.
 * TABLE() takes those eight, from 0x80 down.  The first is the polynomial, and
 * each entry e is followed by e >> 1 ^ (e & 1 ? polynomial : 0).
 */
#define BITS1(x, e)	 (x), (x) ^ (e)
#define BITS2(x, e, ...) BITS1(x, __VA_ARGS__), BITS1((x) ^ (e), __VA_ARGS__)
#define BITS3(x, e, ...) BITS2(x, __VA_ARGS__), BITS2((x) ^ (e), __VA_ARGS__)
#define BITS4(x, e, ...) BITS3(x, __VA_ARGS__), BITS3((x) ^ (e), __VA_ARGS__)
#define BITS5(x, e, ...) BITS4(x, __VA_ARGS__), BITS4((x) ^ (e), __VA_ARGS__)
#define BITS6(x, e, ...) BITS5(x, __VA_ARGS__), BITS5((x) ^ (e), __VA_ARGS__)
#define BITS7(x, e, ...) BITS6(x, __VA_ARGS__), BITS6((x) ^ (e), __VA_ARGS__)
#define TABLE(e, ...)	 BITS7(0, __VA_ARGS__), BITS7(e, __VA_ARGS__)

static const uint32_t crc32_table[256] = { TABLE(0xedb88320, 0x76dc4190,
    0x3b6e20c8, 0x1db71064, 0x0edb8832, 0x076dc419, 0xee0e612c, 0x77073096) };
static const uint32_t crc32c_table[256] = { TABLE(0x82f63b78, 0x417b1dbc,
    0x20bd8ede, 0x105ec76f, 0x8ad958cf, 0xc79a971f, 0xe13b70f7, 0xf26b8303) };

static uint32_t
crc_run(const uint32_t *table, uint32_t crc, const uint8_t *p, size_t len)
{
	while (len-- > 0)
		crc = table[(crc ^ *p++) & 0xff] ^ crc >> 8;
	return crc;
}

uint32_t
od_crc32(const void *data, size_t len)
{
	return ~crc_run(crc32_table, ~0u, data, len);
}

/* The product of two polynomials modulo that of crc32c; bit 31 is x^0. */
static uint32_t
crc32c_multiply(uint32_t a, uint32_t b)
{
	uint32_t product = 0;

	for (; a != 0; a <<= 1) {
		product ^= b & -(a >> 31);
		b = b >> 1 ^ (0x82f63b78u & -(b & 1));
	}
	return product;
}

uint32_t
od_crc32c(const void *data, size_t len)
{
	/* A run of n zero bytes multiplies the checksum by x^(8n). */
	static const struct {
		size_t n;
		uint32_t factor;
	} runs[] = { { 2048, 0x0d65762a }, { 1024, 0xe4172b16 },
		{ 512, 0x74c360a4 }, { 256, 0x88e56f72 }, { 128, 0xb8fdb1e7 },
		{ 64, 0xb82be955 } };
	static const uint8_t zeroes[2048];
	const uint8_t *p = data;
	bool skipped[NITEMS(runs)];
	uint32_t crc;

	for (size_t i = 0; i < NITEMS(runs); i++) {
		skipped[i] = len >= runs[i].n &&
		    memcmp(p + len - runs[i].n, zeroes, runs[i].n) == 0;
		if (skipped[i])
			len -= runs[i].n;
	}
	crc = crc_run(crc32c_table, ~0u, p, len);
	for (size_t i = 0; i < NITEMS(runs); i++)
		if (skipped[i])
			crc = crc32c_multiply(runs[i].factor, crc);
	return crc;
}

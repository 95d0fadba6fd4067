#ifndef APUS_ISAL_SHIM_H
#define APUS_ISAL_SHIM_H

#include <isa-l/crc.h>
#include <isa-l/igzip_lib.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

/// The progress of a gzip stream. The functions below update it.
typedef struct {
    const uint8_t *input;
    size_t input_count;
    uint8_t *output;
    size_t output_room;
} apus_gunzip_buffers;

typedef enum {
    /// More input or more room for the output is needed.
    apus_gunzip_continues,
    apus_gunzip_member_ended,
    apus_gunzip_damaged,
} apus_gunzip_status;

/// Updates the CRC-32C register with `length` bytes, without inversion before or after.
static inline uint32_t apus_isal_crc32c(uint32_t state, const void *bytes, size_t length) {
    const size_t piece_max = 0x40000000;
    unsigned char *next = (unsigned char *)(uintptr_t)bytes;
    while (length > 0) {
        size_t piece = length < piece_max ? length : piece_max;
        state = crc32_iscsi(next, (int)piece, state);
        next += piece;
        length -= piece;
    }
    return state;
}

/// The state for decompressing gzip members; null if there is no memory. Release it with `free`.
static inline void *apus_gunzip_create(void) { return malloc(sizeof(struct inflate_state)); }

/// Prepares the state for the beginning of a member.
static inline void apus_gunzip_begin(void *memory) {
    struct inflate_state *state = (struct inflate_state *)memory;
    isal_inflate_init(state);
    state->crc_flag = ISAL_GZIP;
}

/// Decompresses a part of a member, and checks its checksum at the end.
static inline apus_gunzip_status apus_gunzip(void *memory, apus_gunzip_buffers *buffers) {
    const size_t piece_max = 0x40000000;
    struct inflate_state *state = (struct inflate_state *)memory;
    uint32_t input = (uint32_t)(buffers->input_count < piece_max ? buffers->input_count : piece_max);
    uint32_t room = (uint32_t)(buffers->output_room < piece_max ? buffers->output_room : piece_max);
    state->next_in = (uint8_t *)(uintptr_t)buffers->input;
    state->avail_in = input;
    state->next_out = buffers->output;
    state->avail_out = room;
    int result = isal_inflate(state);
    buffers->input += input - state->avail_in;
    buffers->input_count -= input - state->avail_in;
    buffers->output += room - state->avail_out;
    buffers->output_room -= room - state->avail_out;
    if (result < 0) return apus_gunzip_damaged;
    return state->block_state == ISAL_BLOCK_FINISH ? apus_gunzip_member_ended : apus_gunzip_continues;
}

#endif

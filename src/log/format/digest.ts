/** The size of a frame's digest: the first bytes of its SHA-256. */
export const DIGEST_BYTES = 16;

// The versions of the rules by which nodes apply entries and snapshots. See docs/internals/format.md.

/** From memoir 0.8: write sets, the checksum of a release, and the retry of a timer. */
export const WRITE_SET_RULES = 2;

/** From memoir 0.9: an erasure can have several rows, and readers continue after it. */
export const ERASURE_RULES = 3;

/** The newest rules that this version supports. Members report it to the leader; those up to version 0.7 do not. */
export const RULES = 3;

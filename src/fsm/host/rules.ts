// The versions of the protocol by which nodes apply entries and snapshots. See docs/internals/format.md.

/** Has write sets, the checksum of a release, and the retry of a timer. */
export const WRITE_SET_RULES = 2;

/** The newest version. A node halts at an activation that needs a newer one. */
export const RULES = 3;

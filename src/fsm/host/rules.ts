/**
 * The newest set of rules for entries that this version of memoir supports. Members report it to the leader, and
 * those up to version 0.7 report none. 2 adds prepared batches, the checksum of a release, and the retry of a timer.
 * See docs/internals/format.md.
 */
export const RULES = 2;

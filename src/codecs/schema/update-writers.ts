import type { ByteWriter } from '../bytes/byte-writer.js';
import type { RowCoder } from './byte-codec.js';

/** Writes both rows of an update as a batch stores them: `before`, the branch index 1, and `after`. */
export type WriteUpdate = (before: unknown, after: unknown, to: ByteWriter) => void;

/**
 * Faster writers of updates, by the `write` function whose bytes they make. This is not a member of `RowCoder`, because
 * a codec that spreads another coder and replaces its `write` would keep that member.
 */
export const updateWriters = new WeakMap<RowCoder['write'], WriteUpdate>();

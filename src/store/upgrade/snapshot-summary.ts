import { readBlocks, readHead } from '../../codecs/bytes/avro-container.js';
import { ByteReader, readBranch } from '../../codecs/bytes/byte-reader.js';
import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { readSequences } from '../../log/format/batch-coder.js';
import { readSnapshotHeader } from '../../log/format/snapshot-decoder.js';
import { activeReleaseIn, type ActiveRelease } from '../../log/upgrade/active-release.js';

export interface SnapshotSummary {
  readonly lineage: string;
  readonly offset: number;
  readonly codec: ByteCodec;
  readonly release: ActiveRelease;
  readonly sequences: ReadonlyMap<string, number>;
}

/** Reads the beginning of a snapshot, without verifying the rest. @throws `Damaged`, `FormatUnknown` */
export function summarizeSnapshot(bytes: Uint8Array, codecs: readonly ByteCodec[]): SnapshotSummary {
  try {
    const { lineage, offset, codec } = readSnapshotHeader(bytes, codecs);
    const reader = new ByteReader(bytes);
    const [first] = readBlocks(reader, readHead(reader).sync);
    const state = first?.data ?? reader;
    readBranch(state, 1);
    // The offset and the time precede the sequences.
    state.long();
    if (readBranch(state, 2) === 1) state.long();
    const sequences = new Map(readSequences(state));
    return { lineage, offset, codec, sequences, release: activeReleaseIn(sequences) };
  } catch (error) {
    throw toMemoirError(error, 'the snapshot');
  }
}

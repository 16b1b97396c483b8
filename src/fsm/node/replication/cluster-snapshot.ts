// A snapshot of the consensus library has the replicated state, and a byte copy of the folder's newest snapshot and of
// its later batches. A mere pointer to the folder would let a member vote for data that it lacks.

import type { WrittenSchema } from '../../../core/facade.js';
import {
  ByteReader,
  ByteWriter,
  CHUNK_BYTES,
  decodePage,
  readWhole,
  type HistoryListing,
  type HistorySource,
} from '../../../store/facade.js';
import type { FsmSnapshot } from '../../types.js';
import type { NodeState } from '../node-state.js';
import { refused } from '../refusals.js';
import { decodeMessage, encodeMessage, type HistoryEnd } from './messages.js';
import type { Removal, ReplicatedState } from './replicated-state.js';

export type SnapshotHost = Pick<NodeState, 'log' | 'state'> & {
  readonly folder: { list(): Promise<FolderListing> };
};

/** What a folder has. */
export interface FolderListing extends HistoryListing, HistoryEnd {
  readonly schema: WrittenSchema | undefined;
  readonly erased: Removal | undefined;
}

export interface ListedHistory extends Pick<HistorySource, 'read'> {
  readonly listing: FolderListing;
  /** True if it can only be read from its first batch on. */
  readonly isPartial?: boolean;
}

interface Header {
  /** Left out in the entry that switches to a history. */
  readonly state?: ReplicatedState;
  /** The folder may be ahead of the state. */
  readonly folder: FolderListing;
}

export function takeClusterSnapshot(host: SnapshotHost): FsmSnapshot {
  const { state, log } = host;
  const { version } = log;
  async function* persist(): AsyncGenerator<Uint8Array, void, undefined> {
    yield* newestPart(log.source, { state, folder: await host.folder.list() });
    if (log.version !== version) throw refused('the history in the folder was replaced meanwhile');
  }
  return { index: state.entry, term: state.term, persist, release: () => undefined };
}

/** Yields the newest snapshot of a history and its later batches. */
export async function* newestPart(source: HistorySource, header: Header): AsyncGenerator<Uint8Array, void> {
  const listed = header.folder;
  const [snapshot] = listed.snapshots;
  const floor = Math.max(listed.floor, snapshot ?? 1);
  yield counted(encodeMessage({ ...header, folder: { ...listed, floor, snapshots: listed.snapshots.slice(0, 1) } }));
  const rows = snapshot === undefined ? new Uint8Array() : await readWhole(source, { snapshot });
  if (snapshot !== undefined && rows.length === 0) throw refused('the folder has removed its snapshot meanwhile');
  yield counted(rows);
  for (let from = floor; from <= listed.head;) {
    const page = await readWhole(source, { from, to: listed.head });
    from += decodePage(page).bodies.length;
    yield counted(page);
  }
}

/** @throws `Damaged`, `FormatUnknown` */
export function readClusterSnapshot(bytes: Uint8Array): { state: ReplicatedState; content: ListedHistory } {
  const from = new ByteReader(bytes);
  const { state, folder: listing } = decodeMessage<Header>(from.counted()).message;
  const rows = from.counted();
  /** By the offset of their first batch. They are read only if no leader has the history. */
  const pages = new Map<number, Uint8Array>();
  const pageAt = (offset: number): Uint8Array => {
    for (let next = listing.floor; !from.done;) {
      const page = from.counted();
      pages.set(next, page);
      next += decodePage(page).bodies.length;
    }
    return pages.get(offset)!;
  };
  const read: HistorySource['read'] = (part, at) =>
    Promise.try(() => ('snapshot' in part ? rows : pageAt(part.from)).subarray(at, at + CHUNK_BYTES));
  return { state: state!, content: { listing, read, isPartial: true } };
}

export function counted(bytes: Uint8Array): Uint8Array {
  const to = new ByteWriter(bytes.length + 8);
  to.counted(bytes);
  return to.bytes.subarray(0, to.at);
}

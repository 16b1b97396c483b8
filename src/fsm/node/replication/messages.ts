// The entries of a cluster that replicates batches. Each has a format byte, the CRC-32C of the rest, a message as JSON,
// and any number of counted byte strings.

import { MemoirError, type WrittenSchema } from '../../../core/facade.js';
import { ByteReader, ByteWriter, crc32c, type Deletion } from '../../../store/facade.js';

/** Formats 1 to 5 have commands. */
const FORMAT = 6;
const CHECKED_FROM = 5;

/** A new leader's first entry. Once it is applied, the leader has every earlier batch, and older leaders are fenced. */
export interface Claim {
  readonly kind: 'claim';
  readonly process: string;
  /** The lineage of the cluster, if this is its first claim. */
  readonly lineage: string;
  /** Set in the first claim of a cluster that has replicated commands until then. */
  readonly upgrade?: Boundary | undefined;
}

/** The leader's state after the last replicated command. */
export interface Boundary {
  readonly head: number;
  /** The hash of its rows. */
  readonly hash: string;
  /** The newest deletion of history, which a member may not have finished. */
  readonly deleted?: Deletion | undefined;
  readonly positions: string;
}

/**
 * A message counts only if it was appended in the term of the newest claim, and has the next number. So proposing it
 * twice is harmless.
 */
export interface Fenced {
  readonly term: number;
  readonly number: number;
}

/** Consecutive batches, which are the entry's byte strings. Without any, it records a release. */
export interface Group {
  readonly kind: 'group';
  /** The offset of the first batch. */
  readonly first: number;
  /** Left out if it is that of the previous group. */
  readonly schema?: WrittenSchema | undefined;
  /** The answers to the forwarded calls that have made these batches, by the process that waits for them. */
  readonly answers?: Readonly<Record<string, string>> | undefined;
}

/** A piece of an entry that is too large for the consensus library. The last piece commits it. */
export interface Part {
  readonly kind: 'part';
  /** The position of the piece, and the size of the whole entry, in bytes. */
  readonly at: number;
  readonly size: number;
}

/** Switches to a history that the members have prepared: after an erasure, a restore or a recovery. */
export interface Replace extends HistoryEnd {
  readonly kind: 'replace';
  readonly id: string;
  /** The index of the last batch, if the history is an erased one. */
  readonly erasedBefore?: number | undefined;
  /** The positions of the cluster's subscriptions in that history, if they change. */
  readonly positions?: string | undefined;
}

/** Follows the batches with which a leader of another release has prepared the data. */
export interface Deployed {
  readonly kind: 'deployed';
  /** See `programOf`. */
  readonly program: string;
  /** Missing if the leader runs memoir 0.14. */
  readonly releaseId?: string;
}

export interface DeleteHistory extends Deletion {
  readonly kind: 'delete-history';
  readonly lineage: string;
}

/** Replaces the positions and leases of the cluster's subscriptions, unless they have changed since they were read. */
export interface SetPositions {
  readonly kind: 'positions';
  /** The version that it replaces, and the next one. Versions are random. */
  readonly before: string;
  readonly version: string;
  /** The records, as a folder stores positions. */
  readonly positions: string;
}

export interface HistoryEnd {
  readonly lineage: string;
  readonly head: number;
}

export type Message =
  | Claim
  | DeleteHistory
  | SetPositions
  | ((Group | Part | Replace | Deployed) & Fenced)
  /** Says that a survivor has become a new cluster. */
  | { readonly kind: 'recover' };

/**
 * The entry to append to a surviving node's log when that node is recovered as a new cluster.
 *
 * @example
 * ```ts ignore it needs the folder of a node
 * await recoverRaft({ dir, entry: recoveryEntry() });
 * ```
 */
export function recoveryEntry(): Uint8Array {
  return encodeMessage({ kind: 'recover' } satisfies Message);
}

/** True for an entry of a cluster that has replicated commands. */
export function isOldEntry(entry: Uint8Array): boolean {
  const format = entry[0] ?? 0;
  return format >= 1 && format < FORMAT;
}

export function encodeMessage(message: object, strings: readonly Uint8Array[] = []): Uint8Array {
  const text = JSON.stringify(message);
  const to = new ByteWriter(strings.reduce((sum, { length }) => sum + length + 5, 16 + 3 * text.length));
  to.fixed(Uint8Array.of(FORMAT, 0, 0, 0, 0));
  to.string(text);
  for (const bytes of strings) to.counted(bytes);
  const entry = to.bytes.subarray(0, to.at);
  new DataView(entry.buffer, entry.byteOffset).setUint32(1, crc32c(entry, CHECKED_FROM), true);
  return entry;
}

/** The byte strings share the memory of the entry. @throws `Damaged`, `FormatUnknown` */
export function decodeMessage<M = Message>(entry: Uint8Array): { message: M; strings: readonly Uint8Array[] } {
  if (entry[0] !== FORMAT) throw new MemoirError('FormatUnknown', `it has the format ${entry[0]}, and not ${FORMAT}`);
  const isIntact =
    entry.length > CHECKED_FROM &&
    new DataView(entry.buffer, entry.byteOffset).getUint32(1, true) === crc32c(entry, CHECKED_FROM);
  if (!isIntact) throw new MemoirError('Damaged', 'it has another checksum than it was written with');
  const from = new ByteReader(entry, CHECKED_FROM);
  const message = JSON.parse(from.string()) as M;
  const strings: Uint8Array[] = [];
  while (!from.done) strings.push(from.counted());
  return { message, strings };
}

import type { Row } from './rows.js';

/** An update of two indexed fields. */
export interface Update {
  readonly id: string;
  readonly status: string;
  readonly priority: number;
}

/** The number of scanned rows, and a hash of their priorities that depends on the order. */
export interface Seen {
  readonly count: number;
  readonly hash: number;
}

/** Adds a priority to a hash that depends on the order. */
export function mix(hash: number, priority: number): number {
  return (Math.imul(hash, 31) + priority) | 0;
}

/** Reads in one read transaction, if the peer has them. Sums are those of the priorities of the rows. */
export interface Reader {
  get(id: string): Row | undefined;
  find(namespace: string, name: string): Row | undefined;
  /** The sum of up to `limit` rows by priority, from `priority` on. */
  sumFrom(priority: number, limit: number): number;
  /** All rows, sorted by id. */
  scanById(): Seen;
  sumOfNamespace(namespace: string): number;
  sumOfStatus(status: string): number;
}

/** A state that later writes do not change. */
export interface Held {
  get(id: string): Row | undefined;
  close(): void;
}

/**
 * A store to measure, with indexes on `id`, `[namespace, name]`, `status` and `priority`.
 *
 * An adapter uses the public API of its store as documented, in the fastest way that meets these requirements:
 *
 * - `load`, `insert`, `update` and `delete` use one transaction each, if the store has transactions, and are visible
 *   when they return. `insert` receives only new rows, `update` and `delete` only existing ones.
 * - An update creates a new object, or the store hides the change from earlier readers. Rows passed in are not changed.
 * - Ordered reads return rows in order. The adapter caches nothing between calls.
 */
export interface Peer {
  load(rows: readonly Row[]): void;
  insert(rows: readonly Row[]): void;
  update(updates: readonly Update[]): void;
  delete(ids: readonly string[]): void;
  /** Does the work that the store has put off until its indexes are read. Each timed write ends with it. */
  finish?(): void;
  read<A>(body: (reader: Reader) => A): A;
  /** Undefined if the store has no views. */
  hold?(): Held;
  /** The stored copies of the rows, if the store copies them. Their size is subtracted from its memory. */
  copies?(): readonly Row[];
  /** Serializes all rows, in the store's own format, and creates a new store from the bytes. */
  serialise?(): Uint8Array | Promise<Uint8Array>;
  restore?(bytes: Uint8Array): Peer | Promise<Peer>;
  /** Releases everything. Throws if the store's own checks fail. */
  close(): void;
}

/** Describes and opens a peer. Only `open` imports the store. */
export interface PeerKind {
  /** A limit of range scans, for a peer that takes long for each. */
  readonly rangesMax?: number;
  /** True if the memory of the store is outside of the V8 heap and cannot be measured. */
  readonly offHeap?: boolean;
  open(): Promise<() => Peer>;
}

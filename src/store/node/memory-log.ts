import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import type { LogChange, LogEntry, LogRewrite, WrittenSchema } from '../../log/byte-log.js';
import { BODY_BYTES_MAX } from '../../log/format/frame.js';
import type { IndexedLog } from '../../log/stored/indexed-log.js';
import type { NodeLog } from '../../log/stored/node-log.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';

/** What a log in memory has. It outlives the `MemoryLog` that has opened it. */
export interface MemoryHistory {
  readonly lineage: string;
  floor: number;
  entries: LogEntry[];
  readonly snapshots: Map<number, Uint8Array>;
  schema?: WrittenSchema | undefined;
}

/** The log of a node without a folder. */
export class MemoryLog implements NodeLog {
  readonly caps = { bodyBytesMax: BODY_BYTES_MAX, durability: 'memory' } as const;
  readonly history = 'all';
  readonly canIndex = true;
  readonly shelf: NodeLog['shelf'];
  readonly #history: MemoryHistory;

  constructor(history: MemoryHistory) {
    this.#history = history;
    this.shelf = shelfOf(history.snapshots);
  }

  get lineage(): string {
    return this.#history.lineage;
  }

  get floor(): number {
    return this.#history.floor;
  }

  get head(): number {
    return this.floor + this.#history.entries.length - 1;
  }

  async *read(from: number, to = this.head): AsyncGenerator<LogEntry> {
    for (let offset = from; offset <= to; offset++) yield await Promise.try(() => this.#entryAt(offset));
  }

  append(bodies: readonly Uint8Array[], schema: WrittenSchema): Promise<void> {
    for (const body of bodies) this.#history.entries.push({ offset: this.head + 1, body, schema });
    return this.recordSchema(schema);
  }

  recordSchema(schema: WrittenSchema): Promise<void> {
    this.#history.schema = schema;
    return Promise.resolve();
  }

  newestSchema(): Promise<WrittenSchema | undefined> {
    return Promise.resolve(this.#history.schema);
  }

  begin(): Promise<void> {
    return Promise.reject(new MemoirError('LogRefused', 'the history of a node is replaced as a whole'));
  }

  /** Only the leader's copy is rewritten, which gets no other entries meanwhile. */
  async rewrite(change: LogChange): Promise<LogRewrite> {
    const history = this.#history;
    const entries = history.entries.map((entry) => ({ ...entry, body: change.entry(entry) ?? entry.body }));
    const snapshots = new Map<number, Uint8Array | undefined>();
    for (const offset of await this.shelf.list())
      snapshots.set(offset, await change.snapshot(history.snapshots.get(offset)!));
    const commit: LogRewrite['commit'] = async (body, schema) => {
      history.entries = entries;
      history.snapshots.clear();
      for (const [offset, bytes] of snapshots) if (bytes !== undefined) history.snapshots.set(offset, bytes);
      await this.append([body], schema);
      return { rewritten: [], removed: [] };
    };
    return { commit, cancel: () => Promise.resolve() };
  }

  compact(before: number): Promise<void> {
    const history = this.#history;
    history.floor += history.entries.splice(0, Math.max(0, before - history.floor)).length;
    return Promise.resolve();
  }

  deleteBefore(offset: number): Promise<void> {
    return this.compact(offset);
  }

  /** It has no keys, so a search finds every entry. */
  index(): IndexedLog {
    const history = this.#history;
    return {
      erasure: 0,
      memoryBytes: 0,
      releaseMemory: () => undefined,
      entries: (from) => [this.#entryAt(from)],
      run: (first) => {
        const { body: bytes, schema } = this.#entryAt(first);
        return { first, schema, bytes, bounds: [0, bytes.length] };
      },
      find: ({ from, to, limit = Infinity }) =>
        stepsOf(Array.from({ length: Math.min(limit, Math.min(to, this.head) + 1 - from) }, (_, i) => from + i)),
      snapshots: () => [...history.snapshots.keys()],
      snapshot: (offset) => snapshotIn(history.snapshots, offset),
      bytesFrom: (offset) =>
        history.entries.reduce((sum, entry) => (entry.offset < offset ? sum : sum + entry.body.length), 0),
    };
  }

  onFailure(): void {
    // Memory does not fail.
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #entryAt(offset: number): LogEntry {
    const { floor, head } = this;
    const entry = this.#history.entries[offset - floor];
    if (entry !== undefined) return entry;
    const message = `this node has the batches ${floor} to ${head}, and not ${offset}`;
    throw new MemoirError(offset < floor ? 'OffsetCompacted' : 'OffsetInFuture', message, { floor, head });
  }
}

function* stepsOf<A>(result: A): Steps<A> {
  yield;
  return result;
}

function shelfOf(snapshots: Map<number, Uint8Array>): NodeLog['shelf'] {
  const newestFirst = (): number[] => [...snapshots.keys()].sort((a, b) => b - a);
  const drop = (offsets: readonly number[]): Promise<void> => {
    for (const offset of offsets) snapshots.delete(offset);
    return Promise.resolve();
  };
  return {
    list: () => Promise.resolve(newestFirst()),
    open: (offset) => Promise.try(() => snapshotIn(snapshots, offset)),
    save: async (offset, chunks) => void snapshots.set(offset, concatBytes(await Array.fromAsync(chunks))),
    prune: (before, keep) => drop(newestFirst().filter((offset, i) => i >= keep && offset < before)),
    deleteBefore: (before) => drop(newestFirst().filter((offset) => offset < before)),
    dropAfter: (last) => drop(newestFirst().filter((offset) => offset > last)),
    setAside: (offset) => drop([offset]),
  };
}

function snapshotIn(snapshots: ReadonlyMap<number, Uint8Array>, offset: number): Uint8Array {
  const bytes = snapshots.get(offset);
  if (bytes === undefined) throw new MemoirError('OffsetInvalid', `there is no snapshot at offset ${offset}`);
  return bytes;
}

import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';

import * as t from 'io-ts';
import type * as MemoirModule from 'memoir';
import type { ByteCodec, VerifiedSnapshot } from 'memoir';

import { mix, type Held, type Peer, type PeerKind, type Reader, type Seen, type Update } from '../peer.js';
import { STATUSES, type Row } from '../rows.js';

/** The functions of a build, and its codec for Avro. */
type Memoir = Pick<typeof MemoirModule, 'createStore' | 'table' | 'readSnapshot'> & {
  readonly avro: ByteCodec;
};

const Task = t.strict({
  id: t.string,
  namespace: t.string,
  name: t.string,
  status: t.string,
  priority: t.number,
  createdAt: t.number,
  tags: t.readonlyArray(t.string),
});

function makeStore({ createStore, table, avro }: Memoir, snapshot?: VerifiedSnapshot) {
  const tasks = table(Task, {
    primaryKey: 'id',
    indexes: { byName: { on: ['namespace', 'name'], unique: true }, byStatus: ['status'], byPriority: ['priority'] },
  });
  return createStore({
    tables: { tasks },
    codec: avro,
    // A run writes millions of batches, and measures a store whose memory stays level.
    keep: { batches: 100_000 },
    ...(snapshot !== undefined && { snapshot }),
  });
}

type TaskStore = ReturnType<typeof makeStore>;
type TaskView = ReturnType<TaskStore['now']>;

/**
 * memoir with a strict codec, two unique keys, the last 100,000 batches of the log, a subscriber of `changes` and a
 * live query.
 *
 * @param entry the path of a build, so that two builds can be compared
 */
export function memoir(entry: string): PeerKind {
  return {
    async open() {
      const index = (await import(pathToFileURL(entry).href)) as typeof MemoirModule;
      const { avro } = (await import(pathToFileURL(join(dirname(entry), 'avro.js')).href)) as { avro: ByteCodec };
      const module = { ...index, avro };
      return () => new MemoirPeer(module, makeStore(module));
    },
  };
}

class MemoirPeer implements Peer {
  readonly #module: Memoir;
  readonly #store: TaskStore;
  /** Batches in the restored snapshot, which subscribers do not receive. */
  readonly #begun: number;
  /** Batches and results that the subscribers received. */
  #batches = 0;
  #answers = 0;
  /** Keeps the last result reachable: V8 discards compiled code when the last object of a class is collected. */
  reader: Reader | undefined;

  constructor(module: Memoir, store: TaskStore) {
    this.#module = module;
    this.#store = store;
    this.#begun = store.head;
    store.changes().subscribe(() => this.#batches++);
    store.live((db) => db.tasks.first('byStatus', { prefix: [STATUSES[1]] })?.id).subscribe(() => this.#answers++);
  }

  load(rows: readonly Row[]): void {
    this.insert(rows);
  }

  insert(rows: readonly Row[]): void {
    this.#store.transact((tx) => {
      for (const row of rows) tx.tasks.insert(row);
    });
  }

  update(updates: readonly Update[]): void {
    this.#store.transact((tx) => {
      for (const { id, status, priority } of updates) tx.tasks.update(id, { status, priority });
    });
  }

  delete(ids: readonly string[]): void {
    this.#store.transact((tx) => {
      for (const id of ids) tx.tasks.delete(id);
    });
  }

  finish(): void {
    this.#store.read(({ tasks }) => [
      tasks.first(),
      tasks.first('byName'),
      tasks.first('byStatus'),
      tasks.first('byPriority'),
    ]);
  }

  read<A>(body: (reader: Reader) => A): A {
    return this.#store.read((db) => body((this.reader = new ViewReader(db))));
  }

  hold(): Held {
    const view = this.#store.asOf(this.#store.head);
    return { get: (id) => view.tasks.get(id), close: () => view.close() };
  }

  copies(): readonly Row[] {
    return this.#store.read((db) => [...db.tasks.scan()]);
  }

  async serialise(): Promise<Uint8Array> {
    return this.#store.snapshot().toBytes();
  }

  async restore(bytes: Uint8Array): Promise<Peer> {
    const { readSnapshot, avro } = this.#module;
    return new MemoirPeer(this.#module, makeStore(this.#module, await readSnapshot(bytes, { codec: avro })));
  }

  close(): void {
    const batches = this.#store.head - this.#begun;
    this.#store.close();
    if (this.#batches !== batches) throw new Error(`the subscriber received ${this.#batches} of ${batches} batches`);
    if (this.#answers === 0) throw new Error('the live query returned no result');
  }
}

class ViewReader implements Reader {
  readonly #db: TaskView;

  constructor(db: TaskView) {
    this.#db = db;
  }

  get(id: string): Row | undefined {
    return this.#db.tasks.get(id);
  }

  find(namespace: string, name: string): Row | undefined {
    return this.#db.tasks.find('byName', namespace, name);
  }

  sumFrom(priority: number, limit: number): number {
    let sum = 0;
    for (const row of this.#db.tasks.scan('byPriority', { gte: [priority], limit })) sum += row.priority;
    return sum;
  }

  scanById(): Seen {
    let [count, hash] = [0, 0];
    for (const row of this.#db.tasks.scan()) {
      hash = mix(hash, row.priority);
      count++;
    }
    return { count, hash };
  }

  sumOfNamespace(namespace: string): number {
    let sum = 0;
    for (const row of this.#db.tasks.scan('byName', { prefix: [namespace] })) sum += row.priority;
    return sum;
  }

  sumOfStatus(status: string): number {
    let sum = 0;
    for (const row of this.#db.tasks.scan('byStatus', { prefix: [status] })) sum += row.priority;
    return sum;
  }
}

import type { Held, Peer, Reader, Update } from './peer.js';
import { randomFrom } from './random.js';
import { NAMESPACES, PRIORITIES, STATUSES, type Row } from './rows.js';

/** All workloads in the order of execution. The Go program has the same list. */
export const WORKLOADS = [
  'W1',
  'W5hit',
  'W5miss',
  'W6',
  'W7',
  'W8',
  'W9',
  'W9s',
  'W2',
  'W3',
  'W4a',
  'W4b',
  'W11ref',
  'W11',
  'W11read',
  'W10a',
  'W10b',
  'W12',
  'W12restore',
] as const;
export type Workload = (typeof WORKLOADS)[number];

const HELD = 1000;
/** The first range scans have a separate checksum, as some peers run only these. */
export const FIRST_RANGES = 300;

export interface Plan {
  /** Rows to load. */
  readonly rows: number;
  /** Rows per workload that writes. */
  readonly writes: number;
  /** The workloads to report. The run ends after the last one. */
  readonly only: readonly string[];
  readonly lookups: number;
  readonly ranges: number;
}

export interface Measured {
  /** Nanoseconds per operation. */
  readonly ns: Record<string, number>;
  /** Checksums of the rows read, which must be equal for all peers. */
  readonly checks: Record<string, number>;
  /** Bytes per row, update or serialized row. */
  readonly bytes: Record<string, number>;
}

/** Functions to measure memory and time. */
export interface Gauge {
  /** Bytes in use after a garbage collection. */
  heap(): number;
  /** Collects garbage before a timed workload. */
  collect(): void;
  /** Called before and after a timed workload. */
  waitForTurn?(name: Workload): void;
}

/** Runs all workloads on a peer. */
export class Run {
  readonly measured: Measured = { ns: {}, checks: {}, bytes: {} };
  /** The store from the snapshot. V8 discards the code that was compiled for its rows when they are collected. */
  restored: Peer | undefined;
  readonly #peer: Peer;
  readonly #plan: Plan;
  readonly #gauge: Gauge;
  readonly #base: readonly Row[];
  readonly #more: readonly Row[];
  readonly #random = randomFrom(777);

  constructor(peer: Peer, rows: readonly Row[], plan: Plan, gauge: Gauge) {
    this.#peer = peer;
    this.#plan = plan;
    this.#gauge = gauge;
    this.#base = rows.slice(0, plan.rows);
    this.#more = rows.slice(plan.rows);
  }

  async go(): Promise<Measured> {
    const parts: readonly (readonly [first: Workload, part: () => void | Promise<void>])[] = [
      ['W1', () => this.#load()],
      ['W5hit', () => this.#lookUp()],
      ['W7', () => this.#ranges()],
      ['W8', () => this.#scans()],
      ['W2', () => this.#insertAndUpdate()],
      ['W11ref', () => this.#hold()],
      ['W10a', () => this.#delete()],
      ['W12', () => this.#serialise()],
    ];
    const last = Math.max(...WORKLOADS.map((name, i) => (this.#wants(name) ? i : 0)));
    for (const [first, part] of parts) if (WORKLOADS.indexOf(first) <= last) await part();
    this.#peer.close();
    return this.measured;
  }

  #wants(name: Workload): boolean {
    return this.#plan.only.length === 0 || this.#plan.only.includes(name);
  }

  #time(name: Workload, operations: number, body: () => void): void {
    if (!this.#wants(name)) return body();
    const begin = this.#begin(name);
    body();
    this.#record(name, operations, begin);
  }

  /** Times writes up to the first answer from each index. */
  #timeWrites(name: Workload, operations: number, body: () => void): void {
    this.#time(name, operations, () => {
      body();
      this.#peer.finish?.();
    });
  }

  async #timeSlices(name: Workload, operations: number, body: () => Promise<unknown>): Promise<void> {
    const begin = this.#begin(name);
    await body();
    this.#record(name, operations, begin);
  }

  #begin(name: Workload): bigint {
    this.#gauge.collect();
    if (this.#wants(name)) this.#gauge.waitForTurn?.(name);
    return process.hrtime.bigint();
  }

  #record(name: Workload, operations: number, begin: bigint): void {
    if (!this.#wants(name)) return;
    this.measured.ns[name] = Number(process.hrtime.bigint() - begin) / operations;
    this.#gauge.waitForTurn?.(name);
  }

  /** Passes its turns in workloads that the peer does not support, to stay in lockstep with the others. */
  #skip(...names: readonly Workload[]): void {
    for (const name of names.filter((one) => this.#wants(one))) {
      this.#gauge.waitForTurn?.(name);
      this.#gauge.waitForTurn?.(name);
    }
  }

  /** Times reads, if they were requested, and stores their checksum. */
  #timeReads(name: Workload, operations: number, body: () => number): void {
    if (this.#wants(name)) this.#time(name, operations, () => (this.measured.checks[name] = body()));
  }

  #load(): void {
    const before = this.#gauge.heap();
    this.#timeWrites('W1', this.#base.length, () => this.#peer.load(this.#base));
    this.measured.checks['W1'] = this.#peer.read(sumByEveryIndex);
    if (this.#wants('W1')) this.measured.bytes['row'] = (this.#gauge.heap() - before) / this.#base.length;
  }

  #someRow(): Row {
    return this.#base[this.#random() % this.#base.length]!;
  }

  #lookUp(): void {
    const { lookups } = this.#plan;
    const [hits, misses, names]: [string[], string[], [string, string][]] = [[], [], []];
    for (let i = 0; i < lookups; i++) hits.push(fresh(this.#someRow().id));
    for (let i = 0; i < lookups; i++) misses.push(fresh(`${this.#someRow().id.slice(0, 20)}zzzz`));
    for (let i = 0; i < lookups; i++) {
      const { namespace, name } = this.#someRow();
      names.push([namespace, fresh(name)]);
    }
    this.#timeReads('W5hit', lookups, () => this.#sumOf(hits));
    this.#timeReads('W5miss', lookups, () => this.#sumOf(misses));
    this.#timeReads('W6', lookups, () =>
      this.#peer.read((reader) => {
        let sum = 0;
        for (const [namespace, name] of names) sum += reader.find(namespace, name)?.priority ?? 0;
        return sum;
      }),
    );
  }

  #sumOf(ids: readonly string[]): number {
    return this.#peer.read((reader) => {
      let sum = 0;
      for (const id of ids) sum += reader.get(id)?.priority ?? 0;
      return sum;
    });
  }

  #ranges(): void {
    const lows = Array.from({ length: this.#plan.ranges }, () => this.#random() % 900);
    for (let skipped = lows.length; skipped < RANGES; skipped++) this.#random();
    this.#timeReads('W7', lows.length, () =>
      this.#peer.read((reader) => {
        let sum = 0;
        for (let i = 0; i < lows.length; i++) {
          sum += reader.sumFrom(lows[i]!, 100);
          if (i === FIRST_RANGES - 1) this.measured.checks['W7first'] = sum;
        }
        return sum;
      }),
    );
    if (lows.length < RANGES) delete this.measured.checks['W7'];
  }

  #scans(): void {
    const times = this.#base.length <= 100_000 ? 3 : 1;
    const repeatedly = (name: Workload, sum: () => number) =>
      this.#timeReads(name, this.#base.length * times, () => {
        let all = 0;
        for (let i = 0; i < times; i++) all += sum();
        return all / times;
      });
    repeatedly('W8', () => this.#peer.read((reader) => reader.scanById().hash));
    repeatedly('W9', () => this.#peer.read(sumOfNamespaces));
    repeatedly('W9s', () => this.#peer.read(sumOfStatuses));
  }

  #insertAndUpdate(): void {
    const { writes } = this.#plan;
    const [one, hundred] = [this.#more.slice(0, writes), this.#more.slice(writes, 2 * writes)];
    this.#inGroups('W2', one, 1, (rows) => this.#peer.insert(rows));
    this.#inGroups('W3', hundred, 100, (rows) => this.#peer.insert(rows));
    const [first, second] = [this.#someUpdates(writes), this.#someUpdates(writes)];
    this.#inGroups('W4a', first, 1, (updates) => this.#peer.update(updates));
    this.#inGroups('W4b', second, 100, (updates) => this.#peer.update(updates));
    this.#check('afterW4');
  }

  #inGroups<A>(name: Workload, all: readonly A[], size: number, write: (group: readonly A[]) => void): void {
    this.#timeWrites(name, all.length, () => {
      for (let i = 0; i < all.length; i += size) write(all.slice(i, i + size));
    });
  }

  #someUpdates(count: number): readonly Update[] {
    return Array.from({ length: count }, () => {
      const id = fresh(this.#someRow().id);
      const status = STATUSES[this.#random() % STATUSES.length]!;
      return { id, status, priority: this.#random() % PRIORITIES };
    });
  }

  #check(name: string): void {
    const { hash, count } = this.#peer.read((reader) => reader.scanById());
    this.measured.checks[name] = hash;
    this.measured.checks[`${name}Count`] = count;
  }

  #hold(): void {
    const updates = this.#plan.rows < 10_000 ? HELD : 10 * HELD;
    const [before, during] = [this.#someUpdates(updates), this.#someUpdates(updates)];
    if (this.#wants('W11ref')) this.#inGroups('W11ref', before, 1, (group) => this.#peer.update(group));
    if (this.#peer.hold === undefined) {
      for (const update of during) this.#peer.update([update]);
      this.#peer.finish?.();
      return this.#skip('W11', 'W11read');
    }
    const held: Held[] = [];
    const bytes = this.#gauge.heap();
    this.#timeWrites('W11', updates, () => {
      for (let i = 0; i < updates; i++) {
        if (i % (updates / HELD) === 0) held.push(this.#peer.hold!());
        this.#peer.update([during[i]!]);
      }
    });
    if (this.#wants('W11')) this.measured.bytes['update'] = (this.#gauge.heap() - bytes) / updates;
    this.#timeReads('W11read', HELD * 20, () => {
      let sum = 0;
      for (let i = 0; i < HELD; i++) {
        for (let k = 0; k < 20; k++) {
          const { id } = during[(i * 10 + k) % updates]!;
          sum = (sum * 31 + held[i]!.get(id)!.priority) & 0xffffff;
        }
      }
      return sum;
    });
    for (const one of held) one.close();
  }

  #delete(): void {
    const half = Math.floor(this.#plan.writes / 2);
    const ids = this.#base.slice(0, 2 * half).map((row) => row.id);
    this.#inGroups('W10a', ids.slice(0, half), 1, (group) => this.#peer.delete(group));
    this.#inGroups('W10b', ids.slice(half), 100, (group) => this.#peer.delete(group));
    this.#check('final');
  }

  /** Serialization is asynchronous, because some stores run it in time slices. */
  async #serialise(): Promise<void> {
    if (this.#peer.serialise === undefined) return this.#skip('W12', 'W12restore');
    if (!this.#wants('W12') && !this.#wants('W12restore')) return;
    const { count, hash } = this.#peer.read((reader) => reader.scanById());
    let bytes: Uint8Array = new Uint8Array();
    await this.#timeSlices('W12', count, async () => (bytes = await this.#peer.serialise!()));
    this.measured.bytes['W12'] = bytes.length / count;
    await this.#timeSlices('W12restore', count, async () => {
      this.restored = await this.#peer.restore!(bytes);
      this.restored.finish?.();
    });
    const again = this.restored!.read((reader) => reader.scanById());
    this.restored!.close();
    if (again.hash !== hash || again.count !== count)
      throw new Error('the restored store has other rows than the original');
  }
}

function sumByEveryIndex(reader: Reader): number {
  return reader.sumFrom(0, 1) + reader.scanById().count + sumOfNamespaces(reader) + sumOfStatuses(reader);
}

function sumOfNamespaces(reader: Reader): number {
  return NAMESPACES.reduce((sum, key) => sum + reader.sumOfNamespace(key), 0);
}

function sumOfStatuses(reader: Reader): number {
  return STATUSES.reduce((sum, key) => sum + reader.sumOfStatus(key), 0);
}

/** Range scans of a complete run. */
export const RANGES = 10_000;

/** Returns a new string, whose hash V8 has not computed yet. */
function fresh(text: string): string {
  return Buffer.from(text, 'latin1').toString('latin1');
}

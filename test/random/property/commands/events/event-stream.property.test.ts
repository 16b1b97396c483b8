/**
 * Compares event streams with a plain list of all events. Transactions emit events into a few streams; some of them
 * fail. The log is compacted and reopened, snapshots are saved, and streams are read in every kind of range: through
 * the store, and in a transaction that has emitted events, while earlier batches are still being written to the log.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import {
  MemoirError,
  openStore,
  table,
  type DurableStore,
  type StreamRange,
} from '../../../../../src/entries/index.js';
import { MemoryMedium } from '../../../../support/logs/memory-byte-log.js';
import { runs } from '../../../../support/setup/runs.js';

const tables = { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Counted: t.strict({ n: t.Int }), Named: t.strict({ name: t.string }) };
const STREAMS = ['a', 'b', '__proto__'] as const;

interface StoredEvent {
  readonly offset: number;
  readonly stream: string;
  readonly position: number;
  readonly data: object;
}

const stream = fc.constantFrom(...STREAMS);
const range: fc.Arbitrary<StreamRange> = fc.record(
  { from: fc.nat(12), to: fc.nat(12), reverse: fc.boolean(), limit: fc.nat(4) },
  { requiredKeys: [] },
);
const emits = fc.array(fc.option(stream, { nil: undefined }), { minLength: 1, maxLength: 4 });
const step = fc.oneof(
  { weight: 5, arbitrary: fc.record({ emit: emits, wait: fc.boolean(), fails: fc.boolean() }) },
  { weight: 3, arbitrary: fc.record({ read: stream, range, added: fc.nat(2) }) },
  { weight: 1, arbitrary: fc.record({ compact: fc.nat(3) }) },
  { weight: 1, arbitrary: fc.constant({ save: true }) },
  { weight: 1, arbitrary: fc.constant({ reopen: true }) },
);

/** The expected data of a read, or the code of its error if the range includes events older than `floor`. */
function expectedData(
  all: readonly StoredEvent[],
  floor: number,
  { from = 1, to = Infinity, reverse, limit }: StreamRange,
) {
  const within = all.filter(({ position }) => position >= from && position <= to);
  const ordered = reverse === true ? within.toReversed() : within;
  const taken = ordered.slice(0, limit ?? Infinity);
  return taken.some(({ offset }) => offset < floor) ? 'OffsetCompacted' : taken.map(({ data }) => data);
}

function codeOf(error: unknown): string {
  if (error instanceof MemoirError) return error.code;
  throw error;
}

function dataOf(read: () => Iterable<{ readonly data: object }>): unknown {
  try {
    return Array.from(read(), ({ data }) => data);
  } catch (error) {
    return codeOf(error);
  }
}

/** A store, and the events that its streams must have. */
class Model {
  readonly #medium = new MemoryMedium();
  readonly #keep: number;
  readonly #events: StoredEvent[] = [];
  #store!: DurableStore<typeof tables, typeof events>;
  #n = 0;
  /** The offset of the newest batch, which the log may not have written yet. */
  #offset = 0;

  constructor(keep: number) {
    this.#keep = keep;
  }

  async open(): Promise<void> {
    const keep = { batches: this.#keep };
    this.#store = await openStore({ tables, events, log: this.#medium.plan(), keep, retain: keep });
  }

  async run(next: object): Promise<void> {
    const one = next as {
      emit?: (string | undefined)[];
      wait: boolean;
      fails: boolean;
      read?: string;
      range: StreamRange;
      added: number;
      compact?: number;
      save?: true;
      reopen?: true;
    };
    if (one.emit !== undefined) await this.#emit(one.emit, one.wait, one.fails);
    if (one.read !== undefined) await this.#read(one.read, one.range, one.added);
    if (one.compact !== undefined) this.#store.compact(Math.max(0, this.#store.head - one.compact));
    if (one.save === true) await this.#store.saveSnapshot();
    if (one.reopen !== true) return;
    await this.end();
    await this.open();
  }

  async #emit(streams: readonly (string | undefined)[], wait: boolean, fails: boolean): Promise<void> {
    const emitted: StoredEvent[] = [];
    const committing = this.#store.transact((tx) => {
      for (const name of streams) {
        const event = tx.emit('Counted', { n: ++this.#n }, name === undefined ? {} : { stream: name });
        if (name !== undefined) emitted.push({ offset: 0, stream: name, position: event.position!, data: event.data });
      }
      if (fails) throw new Error('error of the body');
    });
    if (fails) {
      await expect(committing).rejects.toThrow('error of the body');
      return;
    }
    this.#offset++;
    for (const event of emitted) this.#events.push({ ...event, offset: this.#offset });
    for (const { stream: name, position, data } of emitted)
      expect(position).toBe(this.#of(name).findIndex((event) => event.data === data) + 1);
    if (wait) await committing;
    else void committing;
  }

  #of(name: string): readonly StoredEvent[] {
    return this.#events.filter((event) => event.stream === name);
  }

  async #read(name: string, asked: StreamRange, added: number): Promise<void> {
    const { retainedFrom: floor, head } = this.#store;
    const all = this.#of(name);
    const committed = all.filter(({ offset }) => offset <= head);
    const reader = this.#store.stream(name);
    expect(reader.head).toBe(committed.length);
    // A dry run cannot wait for this log.
    const inMemory = head - this.#store.stats().log.batches + 1;
    this.#store.with((tx) => {
      const data = Array.from({ length: added }, () => tx.emit('Named', { name }, { stream: name }).data);
      const uncommitted = data.map((one, i) => ({
        offset: Infinity,
        stream: name,
        position: all.length + 1 + i,
        data: one,
      }));
      const inTransaction = tx.stream(name);
      expect(inTransaction.head).toBe(all.length + added);
      tx.emit('Named', { name: 'after the read was opened' }, { stream: name });
      expect(dataOf(() => inTransaction.read(asked))).toEqual(expectedData([...all, ...uncommitted], inMemory, asked));
    });
    const [position, data] = await Promise.all([
      reader.floor,
      Array.fromAsync(reader.read(asked), (event) => event.data).catch(codeOf),
    ]);
    // Batches that are written during the read can move the start of the log.
    const floors = Array.from({ length: this.#store.retainedFrom - floor + 1 }, (_, i) => floor + i);
    const firstFrom = (oldest: number) => committed.find(({ offset }) => offset >= oldest)?.position;
    expect(floors.map((one) => firstFrom(one) ?? committed.length + 1)).toContain(position);
    expect(floors.map((one) => expectedData(committed, one, asked))).toContainEqual(data);
  }

  async end(): Promise<void> {
    await this.#store.close();
  }
}

it('event streams equal a plain list of all events', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30, size: 'max' }), fc.constantFrom(3, 8, Infinity), async (all, keep) => {
      const model = new Model(keep);
      await model.open();
      for (const one of all) await model.run(one);
      await model.end();
    }),
    { numRuns: runs(150) },
  );
});

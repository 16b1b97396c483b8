import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, projection, table } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const BATCHES = 200;
const events = { Paid: t.strict({ cents: t.number }) };
const tables = { paid: table(events.Paid, { primaryKey: 'cents' }) };

function paid(onFold: (cents: number) => unknown) {
  return projection({
    name: 'paid',
    events,
    tables,
    on: {
      Paid(tx, { data }) {
        onFold(data.cents);
        tx.paid.put(data);
      },
    },
  });
}

describe.each([
  ['memory', BATCHES],
  ['a stored log', 10],
])('the purity guard, while a projection is built from %s', (_, batches) => {
  async function filled(onError: (error: unknown) => void = () => {}) {
    const store = await openStore({
      events,
      log: new MemoryMedium().plan(),
      keep: { batches },
      retain: 'all',
      onError,
    });
    onTestFinished(() => store.close());
    for (let cents = 1; cents <= BATCHES; cents++) await store.transact((tx) => void tx.emit('Paid', { cents }));
    return store;
  }

  it('parks only the batches whose fold starts a timer, and restores Date before reporting errors', async () => {
    const seen: unknown[] = [];
    const store = await filled(() => seen.push(Date));
    const impure = paid((cents) => [50, 51, 150].includes(cents) && setTimeout(() => {}));
    const built = await store.project(impure, { parkedMax: 3 });
    expect(built.parked.map(({ offset }) => offset)).toEqual([50, 51, 150]);
    expect(built.now().paid.size).toBe(BATCHES - 3);
    expect(seen.map((one) => one === Date)).toEqual([true, true, true]);
  });

  it('affects neither subscribers nor other async tasks', async () => {
    const store = await filled();
    const seen = new Set<unknown>();
    const built = await store.project(paid(() => Promise.resolve().then(() => seen.add(Date))));
    built.changes().subscribe(() => seen.add(Date));
    await store.transact((tx) => void tx.emit('Paid', { cents: 0 }));
    await built.waitFor(store.head);
    expect([...seen].map((one) => one === Date)).toEqual([true]);
  });

  it('replaces the globals once for many batches', async () => {
    const store = await filled();
    const original = Object.getOwnPropertyDescriptor(globalThis, 'fetch')!;
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
    let reads = 0;
    Object.defineProperty(globalThis, 'fetch', { configurable: true, get: () => void reads++ });
    onTestFinished(() => {
      Object.defineProperty(globalThis, 'fetch', original);
      clock.mockRestore();
    });
    await store.project(paid(Number));
    expect(reads).toBeGreaterThan(0);
    expect(reads).toBeLessThan(BATCHES / 5);
  });
});

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bisect, createFsm } from '../../../src/entries/fsm.js';
import { bytesOf, command, machine, put, tables, type RowMachine } from '../../support/state-machines/row-machine.js';

/** Two machines with an entry at every third index. `wrong` is the number that the second one puts. */
function pair({
  keep = [Infinity, Infinity],
  wrong = (_i: number) => 0,
  entries = [10, 10],
  key = (i: number) => `r${i}`,
}) {
  const [a, b] = keep.map((batches) => machine({ keep: { batches } })) as [RowMachine, RowMachine];
  for (let i = 1; i <= entries[0]!; i++) put(a, i * 3, key(i), 0);
  for (let i = 1; i <= entries[1]!; i++) put(b, i * 3, key(i), wrong(i));
  return [a, b] as const;
}

describe('bisect', () => {
  it.each([
    ['one has only its newest batches', [3, Infinity]],
    ['both have only their newest batches', [3, 4]],
    ['both have all batches', [Infinity, Infinity]],
  ])('returns the first entry after which two replicas differ, if %s', (_what, keep) => {
    const [a, b] = pair({ keep, wrong: (i) => (i >= 8 ? 1 : 0) });
    expect([bisect(a, b), bisect(b, a)]).toEqual([
      { index: 24, offset: 8 },
      { index: 24, offset: 8 },
    ]);
    expect([bisect(a, a), bisect(b, b)]).toEqual([undefined, undefined]);
  });

  it('returns that entry even if later ones made the replicas equal again', () => {
    const [a, b] = pair({ wrong: (i) => (i === 4 || i === 7 ? 1 : 0), key: () => 'same' });
    expect(a.stateHash()).toBe(b.stateHash());
    expect(bisect(a, b)).toEqual({ index: 12, offset: 4 });
  });

  it('returns the oldest common state if it already differs', () => {
    const [a, b] = pair({ keep: [3, Infinity], wrong: (i) => (i === 2 ? 1 : 0) });
    expect([bisect(a, b), bisect(b, a)]).toEqual([
      { index: 21, offset: 7 },
      { index: 21, offset: 7 },
    ]);
  });

  it('throws if the replicas have no state in common', () => {
    const [a, b] = pair({ keep: [2, Infinity], entries: [50, 10], wrong: () => 9 });
    for (const [one, other] of [
      [a, b],
      [b, a],
    ] as const)
      expect(() => bisect(one, other)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }) as Error);
  });

  it('compares a restored replica from its first state on', async () => {
    const [a, b] = pair({ entries: [10, 6] });
    const restored = machine();
    await restored.restore(await bytesOf(b));
    for (let i = 7; i <= 10; i++) put(restored, i * 3, `r${i}`, i === 9 ? 1 : 0);
    expect([bisect(a, restored), bisect(restored, a)]).toEqual([
      { index: 27, offset: 9 },
      { index: 27, offset: 9 },
    ]);
    const fresh = machine();
    await fresh.restore(await bytesOf(b));
    expect(bisect(a, fresh)).toBeUndefined();
  });

  it('distinguishes entries and outcomes that leave the same rows', () => {
    const create = (fails: boolean) =>
      createFsm({
        tables,
        idWindow: 2,
        commands: {
          look: command(t.strict({ id: t.string }), () => {
            if (fails) throw new Error('not here');
          }),
        },
      });
    const [a, b] = [create(false), create(true)];
    const data = a.encode('look', { id: 'a' }, { at: 0 });
    for (const fsm of [a, b]) fsm.apply({ index: 4, term: 1, data });
    expect(a.stateHash()).toBe(b.stateHash());
    expect(bisect(a, b)).toEqual({ index: 4, offset: 1 });
  });

  it('finds any entry, from the first to the last', () => {
    const create = (faultyIndex: number) =>
      createFsm({
        tables,
        commands: {
          put: command(t.strict({ id: t.string }), (tx, { id }, { index }) => {
            tx.rows.put({ id, n: index === faultyIndex ? 1 : 0 });
          }),
        },
      });
    for (const faultyIndex of [2, 30, 100]) {
      const [a, b] = [create(0), create(faultyIndex)];
      for (let index = 1; index <= 50; index++) {
        const data = a.encode('put', { id: `r${index}` }, { at: 0 });
        for (const fsm of [a, b]) fsm.apply({ index: 2 * index, term: 1, data });
      }
      expect(bisect(a, b)).toEqual({ index: faultyIndex, offset: faultyIndex / 2 });
    }
  });

  it('compares replicas up to the last entry that both have applied', () => {
    const [a, b] = [machine(), machine()];
    for (let index = 1; index <= 8; index++) {
      put(a, index, `r${index}`);
      if (index <= 4) put(b, index, `r${index}`);
    }
    expect([bisect(a, b), bisect(b, a)]).toEqual([undefined, undefined]);
    put(b, 5, 'another');
    expect([bisect(a, b), bisect(b, a)]).toEqual([
      { index: 5, offset: 5 },
      { index: 5, offset: 5 },
    ]);
  });
});

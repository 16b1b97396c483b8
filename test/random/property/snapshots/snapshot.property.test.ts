/**
 * Encodes a snapshot in slices, with a transaction after each slice. A second store runs the same transactions, plus
 * some that are rolled back.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { bytes, createStore, date, readSnapshot, table, type Store } from '../../../../src/entries/index.js';
import { runs } from '../../../support/setup/runs.js';

const Item = t.intersection([
  t.type({ id: t.string, rank: t.number, tags: t.array(t.string) }),
  t.partial({ due: date, note: t.union([t.string, t.null]), raw: bytes }),
]);
type Item = t.TypeOf<typeof Item>;
const Link = t.strict({ from: t.string, to: t.string, weight: t.bigint });
const tables = {
  items: table(Item, { primaryKey: 'id', indexes: { byRank: ['rank'], byTag: { each: 'tags' } } }),
  links: table(Link, { primaryKey: ['from', 'to'] }),
};
type Tables = typeof tables;

const id = fc.nat(30).map((n) => `i${n}`);
const item: fc.Arbitrary<Item> = fc.record(
  {
    id,
    rank: fc.double({ noNaN: true }),
    tags: fc.array(fc.string({ unit: 'grapheme', maxLength: 3 }), { maxLength: 3 }),
    due: fc.date({ noInvalidDate: true }),
    note: fc.option(fc.string({ unit: 'grapheme' })),
    raw: fc.uint8Array({ maxLength: 5 }),
  },
  { requiredKeys: ['id', 'rank', 'tags'] },
);
const link = fc.record({ from: id, to: id, weight: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }) });

type Step =
  | { readonly put: readonly Item[]; readonly links: readonly t.TypeOf<typeof Link>[]; readonly name: number }
  | { readonly remove: readonly string[] }
  | { readonly sequence: string };
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ put: fc.array(item, { maxLength: 4 }), links: fc.array(link, { maxLength: 3 }), name: fc.nat(20) }),
  fc.record({ remove: fc.array(id, { maxLength: 3 }) }),
  fc.record({ sequence: fc.constantFrom('a', '__proto__', 'ü') }),
);

/** Runs a step, on request after a transaction that is rolled back. */
function run(store: Store<Tables>, one: Step, at: number, withAbort: boolean): void {
  if (withAbort) {
    expect(() =>
      store.transact((tx) => {
        tx.items.put({ id: 'aborted', rank: 1, tags: [] });
        tx.nextId('aborted');
        throw new RangeError('abort');
      }),
    ).toThrow(RangeError);
    store.now();
  }
  if ('put' in one) {
    const { put, links, name } = one;
    const options = name < 10 ? { id: `id ${name}`, meta: { actor: 'me', at } } : {};
    store.transact((tx) => {
      for (const row of put) tx.items.put(row);
      for (const row of links) tx.links.put(row);
    }, options);
  } else if ('remove' in one) {
    store.transact((tx) => {
      for (const key of one.remove) tx.items.delete(key);
    });
  } else store.transact((tx) => tx.nextId(one.sequence));
}

function open(clock: () => number, idWindow: number): Store<Tables> {
  return createStore({ tables, clock, idWindow, lineage: 'one', stateHash: true });
}

function rowsOf(store: Store<Tables>): unknown {
  return store.read((db) => [[...db.items.scan()], [...db.items.scan('byTag')], [...db.links.scan()]]);
}

it('a snapshot has the state of its offset, and equal states have equal snapshots', async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 30 }),
      fc.array(step, { minLength: 1, maxLength: 10 }),
      fc.constantFrom(3, 100),
      async (before, after, idWindow) => {
        let now = 1000;
        const [store, twin] = [open(() => now, idWindow), open(() => now, idWindow)];
        for (const [i, one] of before.entries()) {
          now += 10;
          run(store, one, i, false);
          run(twin, one, i, true);
        }
        const [rows, { head }] = [rowsOf(store), store];
        const hash = store.stateHash();
        const snapshot = store.snapshot();
        const chunks: Uint8Array[] = [];
        let i = 0;
        for await (const chunk of snapshot.chunks({ sliceMs: 0.001 })) {
          chunks.push(chunk);
          if (i < after.length) run(store, after[i]!, i++, false);
        }
        const encoded = Uint8Array.from(chunks.flatMap((chunk) => [...chunk]));
        expect(encoded).toEqual(await twin.snapshot().toBytes());

        const verified = await readSnapshot(encoded);
        expect(verified).toMatchObject({ offset: head, lineage: 'one', stateHash: hash });
        const kept = { stateHash: true, lineage: verified.lineage };
        const restored = createStore({ tables, clock: () => now, idWindow, snapshot: verified, ...kept });
        expect([restored.stateHash(), store.stateHash(head)]).toEqual([hash, hash]);
        expect(rowsOf(restored)).toStrictEqual(rows);
        restored.check();
        expect(await restored.snapshot().toBytes()).toEqual(encoded);
        for (const one of after.slice(0, i)) {
          run(restored, one, 0, false);
          run(twin, one, 0, false);
        }
        expect(rowsOf(restored)).toStrictEqual(rowsOf(twin));
        expect(await restored.snapshot().toBytes()).toEqual(await twin.snapshot().toBytes());
        for (let offset = head; offset <= twin.head; offset++)
          expect(restored.stateHash(offset)).toBe(twin.stateHash(offset));
      },
    ),
    { numRuns: runs(60) },
  );
});

it('a snapshot with a changed byte, or a truncated one, is rejected with Damaged or FormatUnknown', async () => {
  const store = open(() => 1000, 10);
  run(store, { put: [{ id: 'a', rank: 1, tags: ['x'], due: new Date(5) }], links: [], name: 1 }, 0, false);
  run(store, { sequence: 's' }, 0, false);
  const whole = await store.snapshot().toBytes();
  const { stateHash } = await readSnapshot(whole);
  const outcome = async (encoded: Uint8Array): Promise<string> =>
    readSnapshot(encoded).then(
      (verified) => verified.stateHash,
      (error: unknown) => (error as { readonly code: string }).code,
    );
  for (let at = 0; at < whole.length; at++) {
    const changed = Uint8Array.from(whole);
    changed[at]! ^= 1 << (at % 8);
    expect(['Damaged', 'FormatUnknown']).toContain(await outcome(changed));
    expect(['Damaged', 'FormatUnknown']).toContain(await outcome(whole.subarray(0, at)));
  }
  expect(await outcome(whole)).toBe(stateHash);
  expect(await outcome(Uint8Array.from([...whole, 0]))).toBe('Damaged');
});

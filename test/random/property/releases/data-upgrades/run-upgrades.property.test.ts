/**
 * Upgrades random rows of an older release. Transactions of the upgrade fail at random, after which the store is opened
 * again. The result must always be that of a simple function of the old rows.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { openStore, table, upgrade } from '../../../../../src/entries/index.js';
import { MemoryMedium } from '../../../../support/logs/memory-byte-log.js';

const OldPerson = t.strict({ id: t.Int, name: t.string, tags: t.array(t.string) });
type OldPerson = t.TypeOf<typeof OldPerson>;
const oldPeople = table(OldPerson, { primaryKey: 'id' });
const people = table(t.strict({ id: t.Int, name: t.string, next: t.string }), {
  primaryKey: 'id',
  fields: { next: { default: '' } },
});
const tags = table(t.strict({ tag: t.string, people: t.Int }), { primaryKey: 'tag' });
const tables = { people, tags };

/** What the upgrade does: it counts tags, and changes names after it has copied the next person's old one. */
function upgraded(old: readonly OldPerson[]) {
  const counts = new Map<string, number>();
  for (const person of old) for (const tag of person.tags) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  return {
    people: old.map(({ id, name }, i) => ({ id, name: `${name}!`, next: old[i + 1]?.name ?? '' })),
    tags: [...counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([tag, count]) => ({ tag, people: count })),
  };
}

const person = fc.record({
  id: fc.integer({ min: 0, max: 30 }),
  name: fc.constantFrom('ada', 'bob', 'cid'),
  tags: fc.subarray(['x', 'y', 'z']),
});
const fault = fc.constantFrom('throws', 'refused', 'stored', 'lost');

it('an upgrade has the same result whenever it is interrupted', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(person, { selector: ({ id }) => id, minLength: 1, maxLength: 20 }),
      fc.option(fc.integer({ min: 1, max: 8 }), { nil: undefined }),
      fc.array(fc.record({ fault, call: fc.nat(15) }), { maxLength: 4 }),
      fc.boolean(),
      async (rows, portionRows, faults, saves) => {
        const medium = new MemoryMedium();
        const older = await openStore({ tables: { people: oldPeople }, log: medium.plan() });
        for (const row of rows) {
          await older.transact((tx) => tx.people.insert(row as OldPerson));
          if (saves) await older.saveSnapshot();
        }
        await older.close();

        let calls = 0;
        const left = [...faults];
        const move = upgrade({
          name: 'tags',
          from: { people: oldPeople },
          to: tables,
          ...(portionRows !== undefined && { portions: { of: 'people', rows: portionRows } }),
          run(old, tx, portion) {
            for (const { id, name, tags: own } of portionRows === undefined ? old.people.scan() : portion) {
              const next = old.people.first({ gt: [id] })?.name ?? '';
              tx.people.update(id, { name: `${name}!`, next });
              for (const tag of own) tx.tags.put({ tag, people: (tx.tags.get(tag)?.people ?? 0) + 1 });
            }
            if (calls++ !== left[0]?.call) return;
            const next = left.shift()!.fault;
            if (next === 'throws') throw new Error('killed');
            medium.fault = next as 'refused';
          },
        });
        const options = { tables, upgrades: [move], drop: ['people.tags'], stateHash: true } as const;
        for (;;) {
          calls = 0;
          const store = await openStore({ ...options, log: medium.plan() }).catch(() => undefined);
          if (store === undefined) continue;
          const sorted = rows.toSorted((a, b) => a.id - b.id) as OldPerson[];
          expect({ people: [...store.now().people.scan()], tags: [...store.now().tags.scan()] }).toEqual(
            upgraded(sorted),
          );
          const portions = portionRows === undefined ? 1 : Math.ceil(rows.length / portionRows);
          expect(store.head).toBe(rows.length + portions);
          store.check();
          const hash = store.stateHash();
          await store.close();
          const again = await openStore({ ...options, log: medium.plan() });
          expect(again.stateHash()).toBe(hash);
          return again.close();
        }
      },
    ),
  );
});

/**
 * Strategy: random writes to a table, before a version and between the steps of its copy. Then the copy is written.
 *
 * Invariants: the copy has the rows of that version, finds exactly their keys, and its structures agree.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { definitionOf } from '../../../../src/codecs/definitions/table.js';
import { UniqueKeyMap } from '../../../../src/engine/indexes/unique-key-map.js';
import { copyRows, copyRowsInSteps, rowsOf } from '../../../../src/engine/tables/copy-rows.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { table } from '../../../../src/entries/index.js';
import { checkEngine } from '../../../../src/engine/consistency/check-engine.js';

const KEYS = 200;
const items = table(t.strict({ id: t.string, n: t.number }), {
  primaryKey: 'id',
  indexes: { byN: ['n'], byParity: { by: ({ n }) => [n % 2] } },
});
const newEngine = () => new Engine(new Map([['items', definitionOf('items', items)]]));
type Writes = readonly (readonly [id: number, n: number | null])[];

function write(engine: Engine, writes: Writes): number {
  const state = engine.tables.get('items')!;
  engine.begin();
  for (const [id, n] of writes) {
    const key = [`k${id}`];
    const row = n === null ? undefined : { id: key[0], n };
    if (row !== undefined) state.prepare(row);
    if (row !== undefined) engine.put(state, key, state.slotOf(key), row);
    else if (state.rowByKey(key) !== undefined) engine.remove(state, state.slotOf(key));
  }
  return engine.endTransaction();
}

const firstRows = (count: number): Writes => Array.from({ length: count }, (_, id) => [id, id]);
const writes = fc.array(fc.tuple(fc.nat(KEYS), fc.option(fc.nat(9), { freq: 2 })), { maxLength: 150, size: 'max' });

it('a copy has the rows of its version, and can be written', async () => {
  await fc.assert(
    fc.property(fc.nat(KEYS), writes, fc.boolean(), writes, (count, before, trims, later) => {
      const source = newEngine();
      write(source, firstRows(count));
      const version = write(source, before);
      if (trims) source.trim(version, Infinity);
      const model = new Map(Array.from(rowsOf(source.tables.get('items')!, version), (row) => [row['id'], row]));
      const copy = newEngine();
      let step = 0;
      for (const _ of copyRowsInSteps(source.tables, version, copy)) write(source, later.slice(20 * step, 20 * ++step));
      const state = copy.tables.get('items')!;
      const keys = Array.from({ length: KEYS + 1 }, (_, id) => `k${id}`);
      expect(keys.map((key) => state.rowByKey([key]))).toEqual(keys.map((key) => model.get(key)));
      checkEngine(copy);
      write(copy, later);
      checkEngine(copy);
      checkEngine(source);
    }),
  );
});

it('a copy of a table with few gaps adds no key again', () => {
  const source = newEngine();
  write(source, firstRows(KEYS));
  const version = write(source, [[7, null]]);
  const add = vi.spyOn(UniqueKeyMap.prototype, 'add');
  onTestFinished(() => add.mockRestore());
  const copy = newEngine();
  copyRows(source.tables, version, copy);
  expect([copy.rows, add.mock.calls.length]).toEqual([KEYS - 1, 0]);
});

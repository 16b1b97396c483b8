import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it, vi } from 'vitest';

import type { Row } from '../../../../src/codecs/definitions/index-definition.js';
import { currentSchema } from '../../../../src/codecs/evolution/current-schema.js';
import { compareKeys } from '../../../../src/codecs/keys/key.js';
import { tableDefinitions } from '../../../../src/core/store-settings.js';
import { table } from '../../../../src/core/table.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { checkEngine } from '../../../../src/engine/consistency/check-engine.js';
import { treeEntries } from '../../../../src/engine/consistency/check-tree.js';
import { OrderedRows } from '../../../../src/snapshots/ordered-rows.js';
import type { EncodedState } from '../../../../src/snapshots/row-sources.js';
import { LoadedState } from '../../../../src/snapshots/snapshot-loader.js';
import { generate } from '../../../../src/platform/runtime/generated-code.js';
import { runs } from '../../../support/setup/runs.js';

/** Names that would break generated code if they were not quoted. */
const GROUP = 'a"]; throw 1; //';
const CODE = '`${b}`\\\n';

const Item = t.intersection([
  t.strict({ [GROUP]: t.string, id: t.number, [CODE]: t.string, rank: t.number, tags: t.array(t.string) }),
  t.partial({ label: t.string }),
]);
const items = table(Item, {
  primaryKey: [GROUP, 'id'],
  indexes: {
    byCode: { on: ['rank', CODE], unique: true },
    byRank: ['rank'],
    byLabel: { on: ['label'], unique: true, sparse: true },
  },
});
const definitions = tableDefinitions({ items });

const rowLists = fc
  .uniqueArray(fc.tuple(fc.constantFrom('', 'é', '😀'), fc.integer({ min: -99, max: 99 })), {
    selector: String,
    minLength: 1,
    maxLength: 100,
    size: 'max',
  })
  .map((keys) =>
    keys
      .sort(compareKeys)
      .map(([group, id], i): Row => ({ [GROUP]: group, id, [CODE]: `c${i}`, rank: id % 3, tags: ['a'] }))
      .map((row, i) => (i % 3 === 0 ? row : { ...row, label: `l${i}` })),
  );

/** Each changes the list at an index. `other` is any of its rows. */
const FLAWS: Readonly<Record<string, (rows: Row[], at: number, other: Row) => unknown>> = {
  'no flaw': () => undefined,
  'a row out of order': (rows, at) => rows.push(...rows.splice(at, 1)),
  'a repeated row': (rows, at, other) => rows.splice(at, 0, other),
  'a row twice in succession': (rows, at) => rows.splice(at, 0, rows[at]!),
  'a repeated unique key': (rows, at, other) => (rows[at] = { ...rows[at], rank: other['rank'], [CODE]: other[CODE] }),
  'a repeated sparse key': (rows, at) => (rows[at] = { ...rows[at], label: 'l1' }),
  'an invalid index key': (rows, at) => (rows[at] = { ...rows[at], rank: NaN }),
  'an invalid primary key': (rows, at) => (rows[at] = { ...rows[at], id: NaN }),
};

/** Loads copies of the rows, and returns the rows of each index or the error. */
function outcomeOf(rows: readonly Row[]): unknown {
  const engine = new Engine(definitions);
  const state = engine.tables.get('items')!;
  state.rowSize.isMeasured = true;
  const encoded: EncodedState = {
    offset: 1,
    *decode(_, sink) {
      const reader = { table: 'items', isMigrated: false, read: () => undefined, keyOf: () => undefined };
      for (const row of rows) sink.row(structuredClone(row), reader);
      yield;
    },
  };
  const guards = { version: 1, freezeRows: true, readOnlyDates: false };
  const options = { current: currentSchema({ definitions }), guards, stateHash: true };
  let loaded: LoadedState | undefined;
  try {
    for (loaded of LoadedState.load(encoded, engine, options));
  } catch (error) {
    return { ...(error as Error), message: (error as Error).message };
  }
  checkEngine(engine);
  const indexes = state.indexes.map(({ tree, changedAt }) => ({
    entries: Array.from(treeEntries(tree), ([slot, added]) => [state.rows.at(slot), added]),
    changedAt,
  }));
  const areFrozen = [...state.rows.entries()].every(([, row]) => Object.isFrozen(row) && Object.isFrozen(row!['tags']));
  return { indexes, areFrozen, size: state.rowSize.committed, hash: loaded!.rows!.digest() };
}

it.each(Object.entries(FLAWS))('loads rows with %s as the plain loader does', async (_, addFlaw) => {
  const property = fc.property(rowLists, fc.nat(), fc.nat(), (given, at, other) => {
    const rows = [...given];
    addFlaw(rows, at % rows.length, rows[other % rows.length]!);
    const found = outcomeOf(rows);
    const plain = vi.spyOn(OrderedRows, 'of').mockReturnValue(undefined);
    try {
      expect(found).toEqual(outcomeOf(rows));
    } finally {
      plain.mockRestore();
    }
  });
  await fc.assert(property, { numRuns: runs(100) });
});

it('is used wherever code can be generated, but not for an index that computes its keys', () => {
  const computed = table(Item, { primaryKey: 'id', indexes: { byTag: { each: 'tags' } } });
  const { tables } = new Engine(tableDefinitions({ items, computed }));
  expect(OrderedRows.of(tables.get('items')!) !== undefined).toBe(generate('true', {}) ?? false);
  expect(OrderedRows.of(tables.get('computed')!)).toBeUndefined();
});

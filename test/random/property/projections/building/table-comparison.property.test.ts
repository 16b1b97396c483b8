import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { tableDefinitions } from '../../../../../src/core/store-settings.js';
import { Engine } from '../../../../../src/engine/tables/engine.js';
import { table } from '../../../../../src/entries/index.js';
import { TableComparison } from '../../../../../src/projections/building/table-comparison.js';
import { runs } from '../../../../support/setup/runs.js';

const IDS = [0, 1, 2, 3, 4, 5];
const items = table(t.strict({ id: t.number, n: t.number }), { primaryKey: 'id' });

/** A value of 0 deletes the row. */
const writes = fc.array(fc.record({ id: fc.constantFrom(...IDS), n: fc.nat(2) }));

function newTable() {
  const engine = new Engine(tableDefinitions({ items }, false));
  const state = engine.tables.get('items')!;
  const write = (rows: readonly { id: number; n: number }[]): void => {
    for (const row of rows) {
      const key = [row.id];
      engine.beginAtSameVersion();
      if (row.n > 0) {
        state.prepare(row);
        engine.put(state, key, state.slotOf(key), row);
      } else if (state.rowByKey(key) !== undefined) engine.remove(state, state.slotOf(key));
      // Frees the slot of a deleted row for another key.
      engine.trim(engine.endTransaction(), Infinity);
    }
  };
  return { engine, state, write, values: () => IDS.map((id) => state.rowByKey([id])?.['n']) };
}

it('writes exactly the rows that differ, in order, although both tables change after they were compared', async () => {
  const ofBoth = fc.tuple(writes, writes);
  await fc.assert(
    fc.property(ofBoth, fc.array(writes), ofBoth, (before, meanwhile, afterwards) => {
      const [stored, rebuilt] = [newTable(), newTable()];
      stored.write(before[0]);
      rebuilt.write(before[1]);
      const comparison = new TableComparison(stored.state, rebuilt.state);
      const left = [...meanwhile];
      const rows = IDS.map((id) => rebuilt.state.rowByKey([id])).filter((row) => row !== undefined);
      for (const _ of comparison.compare(rows)) stored.write(left.pop() ?? []);
      stored.write(afterwards[0]);
      rebuilt.write(afterwards[1]);

      const wanted = rebuilt.values();
      const differing = IDS.filter((id) => stored.values()[id] !== wanted[id]);
      stored.engine.begin();
      comparison.write(stored.engine);
      expect(stored.values()).toEqual(wanted);
      expect(stored.engine.changes((_, old, row) => (row ?? old)!['id'])).toEqual([
        ...differing.filter((id) => wanted[id] === undefined),
        ...differing.filter((id) => wanted[id] !== undefined),
      ]);
      stored.engine.endTransaction();
    }),
    { numRuns: runs(2000) },
  );
});

import * as t from 'io-ts';

import { feature } from '../harness/feature.js';
import { ALONE, SHARED } from '../harness/kinds.js';
import { statement, step } from '../harness/part.js';

export const addedTables = feature({
  name: 'added tables',
  kinds: [...ALONE, ...SHARED],
  start(world, tookEffect) {
    let isAdded = false;
    return {
      tables(plans) {
        if (isAdded) plans['notes'] = { fields: { id: t.string, n: t.number }, options: {} };
      },
      statements: {
        note: statement({
          isSyncOnly: true,
          draw: (random) => ({ id: random.pick(['n1', 'n11']), n: random.below(9) }),
          run(tx, row) {
            if (!isAdded) return undefined;
            tookEffect();
            return tx['notes']!.put({ ...row });
          },
        }),
      },
      steps: {
        'add a table': step({
          run() {
            if (isAdded) return;
            isAdded = world.isAltered = true;
            world.redefinedAt = world.model.head;
            const notes = world.defineTables()['notes']!;
            for (const store of world.stores) store.addTable('notes', notes);
            world.tables = { ...world.tables, notes };
          },
        }),
      },
    };
  },
});

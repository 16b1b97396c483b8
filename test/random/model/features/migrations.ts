// Releases that convert prices to a smaller unit, or add a field.
import * as t from 'io-ts';

import { feature } from '../harness/feature.js';
import { step } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';

const tenfold = (row: Row): Row => ({ ...row, price: row['price'] === null ? null : Number(row['price']) * 10 });

export const migrations = feature({
  name: 'migrations',
  start(world, tookEffect) {
    const steps: Record<number, (row: Row) => Row> = {};
    let hasRank = false;

    const release = (table: string, convert: (row: Row) => Row, redefine: () => void): Promise<void> =>
      world.reopen(() => {
        const migration = (row: Row, name: string): Row => (name === table ? convert(row) : row);
        redefine();
        world.redefinedAt = world.model.head;
        world.migrations.push(migration);
        world.model.rewriteRows(migration);
        tookEffect();
      });

    return {
      tables(plans) {
        if (hasRank) plans['people']!.optional = { rank: t.number };
        if (2 in steps)
          plans['orders']!.options = { ...plans['orders']!.options, version: Object.keys(steps).length + 1 };
      },
      options: () => (2 in steps ? { migrate: { orders: { ...steps } } } : {}),
      steps: {
        migrate: step({
          weight: 0.7,
          run: () => release('orders', tenfold, () => (steps[Object.keys(steps).length + 2] = tenfold)),
        }),
        'add a field': step({ weight: 0.3, run: () => world.reopen(() => (hasRank = true)) }),
      },
    };
  },
});

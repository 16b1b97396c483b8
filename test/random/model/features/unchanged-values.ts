// A fold that fails unless exactly the equal values of `before` and `after` are the same object. It runs in
// transactions and in the background, and so on new, encoded, converted and erased batches.
import { isDeepStrictEqual } from 'node:util';

import * as t from 'io-ts';

import { projection, table, type ProjectedStore, type Table } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import { attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Row, Tables } from '../harness/store-types.js';

const unwritten = table(t.strict({ id: t.string }), { primaryKey: 'id' });

export const unchangedValues = feature({
  name: 'unchanged values',
  start(world, tookEffect) {
    function compare(before: Row, after: Row): void {
      for (const [name, value] of Object.entries(before)) {
        expectMatch(`whether ${name} is the same`, value === after[name], isDeepStrictEqual(value, after[name]));
        if (value instanceof Object) tookEffect();
      }
    }
    const define = ({ orders }: Tables, name: string) =>
      projection({
        name,
        from: 'rows',
        sources: { orders: orders as unknown as Table<Row> },
        tables: { unwritten },
        on: { changes: { orders: (_, { before, after }) => void (before && after && compare(before, after)) } },
      });
    let following: ProjectedStore<Tables> | undefined;
    return {
      options: (tables) => ({ projections: [define(tables, 'comparing')] }),
      steps: {
        'compare values in the background': step({
          async run() {
            following ??= (await world.reader.project(define(world.tables, 'comparingLater'))) as never;
          },
        }),
      },
      async check() {
        if (following === undefined) return;
        await attemptAsync(() => following!.waitFor(world.reader.head));
        expectMatch('the failure of a fold that compares values', following.failure, undefined);
      },
      onClosing() {
        following?.close();
        following = undefined;
      },
    };
  },
});

// A fold that fails unless the clock stands at its batch's time, and `Math.random` is the same in each run.
import * as t from 'io-ts';

import { projection, table, type Table } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { expectMatch } from '../harness/match.js';
import type { Row } from '../harness/store-types.js';

const unwritten = table(t.strict({ id: t.string }), { primaryKey: 'id' });

export const standingClock = feature({
  name: 'standing clock',
  start(_, tookEffect) {
    /** By the offset and the time of a batch, and by the `tx.random()` that marks the place in its run. */
    const drawn = new Map<string, number>();
    function compare(tx: { readonly at: number; random(): number }, offset: number): void {
      expectMatch('the clock in a fold', [Date.now(), new Date().getTime()], [tx.at, tx.at]);
      const place = `${offset} ${tx.at} ${tx.random()}`;
      const number = Math.random();
      expectMatch('Math.random in a fold', number, drawn.getOrInsert(place, number));
      tookEffect();
    }
    return {
      options: ({ orders }) => ({
        projections: [
          projection({
            name: 'readingTheClock',
            from: 'rows',
            sources: { orders: orders as unknown as Table<Row> },
            tables: { unwrittenByClock: unwritten },
            on: { changes: { orders: (tx, _change, { offset }) => compare(tx, offset) } },
          }),
        ],
      }),
    };
  },
});

import { MemoirError } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { rowsOf } from '../harness/model.js';

export const limits = feature({
  name: 'limits',
  settings: (random) => ({ table: random.pick(['orders', 'people']), rows: random.between(2, 4) }),
  start: (_, tookEffect, { table, rows }) => ({
    tables: (plans) => void (plans[table]!.options['limits'] = { rows }),
    expectsError: (error) =>
      error instanceof MemoirError && error.isWarning === true && error.table === table && error.limit === rows,
    violations({ state }, moment) {
      if (moment !== 'commit' || rowsOf(state, table).length <= rows) return [];
      tookEffect();
      return ['BatchTooLarge'];
    },
  }),
});

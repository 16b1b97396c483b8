import { feature } from '../harness/feature.js';
import { WRITABLE } from '../harness/kinds.js';
import { difference, type Draft } from '../harness/model.js';
import { Refusal } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Db } from '../harness/store-types.js';
import { drawKey, drawScript, drawTable } from './rows.js';

export const expectations = feature({
  name: 'expectations',
  kinds: WRITABLE,
  start(world, tookEffect) {
    const { model, transactions } = world;

    /** Refuses the draft if the row was changed after an offset. An erasure of the row counts as a change. */
    function checkUnchanged(draft: Draft, table: string, key: string, since: number): void {
      const name = `${table}/${key}`;
      const later = model.entries.slice(since + 1);
      const states = [model.stateAt(since), ...later.map(({ state }) => state)];
      const isOfRow = (change: { table: string; key: string }): boolean => change.table === table && change.key === key;
      const hasChanged = states.slice(1).some((state, i) => difference(states[i]!, state).some(isOfRow));
      if (since + 1 < world.oldestCertain()) draft.mayFailWith.push('OffsetCompacted');
      if (hasChanged || later.some(({ erased }) => erased?.includes(name))) throw new Refusal('Conflict');
      // A write that leaves the row as it was may count, too, and so may its expiry in this batch, or other erasures.
      const isExpiring = difference(model.last.state, draft.found).some(isOfRow);
      if (isExpiring || later.some(({ written, erased }) => written.includes(name) || erased !== undefined))
        draft.mayFailWith.push('Conflict');
    }

    return {
      steps: {
        'write if unchanged': step({
          weight: 2,
          overlaps: true,
          draw(random) {
            const table = drawTable(random);
            const key = drawKey(random, world, table);
            return { table, key, batches: random.between(0, 5), ...drawScript(random, world) };
          },
          run({ table, key, batches, ...script }) {
            const since = Math.max(0, model.head - batches);
            const expect = { since, query: (db: Db) => db[table]!.get(key) };
            transactions.send(script, { expect }, (outcome, prediction) => {
              tookEffect();
              const body = (draft: Draft): unknown => {
                checkUnchanged(draft, table, key, since);
                return prediction.body(draft);
              };
              transactions.expectCommit(outcome, { ...prediction, body });
            });
          },
        }),
      },
    };
  },
});

// Locks that expire, and whose deletion sets a reference to null that a unique index allows only once.
import * as t from 'io-ts';

import { MemoirError } from '../../../../src/entries/index.js';
import { feature } from '../harness/feature.js';
import { rowsOf, sortBy, type Draft } from '../harness/model.js';
import { Refusal } from '../harness/outcome.js';
import { statement, step } from '../harness/part.js';
import { MINUTE, START } from '../harness/world.js';

const LOCKS = ['l1', 'l2', 'l3'];

export const dueLocks = ({ state, at }: Draft) =>
  sortBy(rowsOf(state, 'locks'), 'until', 'id').filter(({ until }) => Number(until) <= at);

const ownerOf = ({ state }: Draft, lock: unknown) => rowsOf(state, 'owners').filter((row) => row['lock'] === lock);

export const stuckRows = feature({
  name: 'stuck expired rows',
  start: (world, tookEffect) => ({
    tables(plans, defined) {
      world.model.expiring.add('locks');
      plans['locks'] = { fields: { id: t.string, until: t.number, token: t.number }, options: { expires: 'until' } };
      plans['owners'] = {
        fields: { id: t.string, lock: t.union([t.string, t.null]) },
        options: {
          indexes: { byLock: { on: ['lock'], unique: true } },
          references: { lock: { fields: ['lock'], to: () => defined['locks'], onDelete: 'setNull' } },
        },
      };
    },
    options: () => ({ clockJumpMax: Infinity }),
    atBegin(draft) {
      for (const { id } of dueLocks(draft)) {
        const [owner] = ownerOf(draft, id);
        if (owner !== undefined && ownerOf(draft, null).length > 0) {
          tookEffect();
          continue;
        }
        draft.set('locks', id as string, undefined);
        if (owner !== undefined) draft.set('owners', owner['id'] as string, { ...owner, lock: null });
      }
    },
    onRead(draft, table, key) {
      if (table !== 'locks' || !(Number(draft.found[table]?.[key]?.['until']) <= draft.at)) return;
      // An async transaction gets the error at its commit, if the row has expired after the body read it.
      draft.mayFailWith.push('RowInvalid');
      throw new Refusal('RowInvalid');
    },
    violations(draft) {
      const locks = rowsOf(draft.state, 'owners').map(({ lock }) => lock as string | null);
      return [
        ...(new Set(locks).size < locks.length ? ['UniqueViolation'] : []),
        ...(locks.some((lock) => lock !== null && draft.state['locks']?.[lock] === undefined) ? ['RowInvalid'] : []),
      ];
    },
    statements: {
      lock: statement({
        weight: 3,
        // A row that expires and is inserted again unchanged leaves no trace in the batch, so a replay reports a
        // difference. The token makes the new lock differ.
        draw: (random) => ({
          id: random.pick(LOCKS),
          until: (world.time - START) / MINUTE + 1,
          token: world.model.head,
        }),
        run(tx, { id, until, token }) {
          if (tx['locks']!.get(id) !== undefined) return false;
          tx['locks']!.insert({ id, until: START + until * MINUTE, token });
          return tx['owners']!.put({ id: `of ${id}`, lock: id });
        },
      }),
      leave: statement({
        weight: 0.5,
        draw: (random) => random.pick(LOCKS),
        run: (tx, id) => tx['owners']!.delete(`of ${id}`),
      }),
    },
    steps: { 'let the locks expire': step({ weight: 2, run: () => void (world.time += MINUTE) }) },
    expectsError: (error) => error instanceof MemoirError && error.reason === 'ExpiredRowStuck',
  }),
});

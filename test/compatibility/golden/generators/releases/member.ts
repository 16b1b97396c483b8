/** The program of the folders `member-…`. It imports only public entries, so that it also runs with 0.5 and 0.6. */
import * as t from 'io-ts';
import { projection, schedule, table } from 'memoir';
import { commandOn } from 'memoir/commands';

const Job = t.intersection([t.type({ id: t.string, number: t.number, at: t.number }), t.partial({ owner: t.string })]);
const tables = { jobs: table(Job, { primaryKey: 'id' }) };
const events = { Added: t.strict({ id: t.string }), Due: t.strict({ id: t.string }) };
const command = commandOn(tables, events);

const counts = projection({
  name: 'counts',
  version: 1,
  events,
  tables: { counts: table(t.strict({ type: t.string, count: t.number }), { primaryKey: 'type' }) },
  on: {
    Added: (tx) => void tx.counts.put({ type: 'Added', count: (tx.counts.get('Added')?.count ?? 0) + 1 }),
    Due: (tx) => void tx.counts.put({ type: 'Due', count: (tx.counts.get('Due')?.count ?? 0) + 1 }),
  },
});

export const firstRelease = {
  release: 1,
  tables,
  events,
  projections: [counts],
  commands: {
    add: command(t.string, (tx, id) => {
      tx.emit('Added', { id });
      return tx.jobs.insert({ id, number: tx.nextId('jobs'), at: tx.at, owner: 'ada' }).number;
    }),
    remind: command(t.string, (tx, id) => schedule(tx, 'Due', { id }, { at: tx.at })),
    // Only the rules of these entries let `undefined` in a patch clear a field.
    disown: command(t.string, (tx, id) => void tx.jobs.update(id, { owner: undefined })),
  },
} as const;

type Scannable = { scan(): Iterable<unknown> };

export const rowsOf = (db: { readonly jobs: Scannable; readonly counts: Scannable }) => ({
  jobs: [...db.jobs.scan()],
  counts: [...db.counts.scan()],
});

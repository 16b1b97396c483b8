// What the release of a cluster exports for `--definitions` if it adds a projection of events.
import * as t from 'io-ts';
import { projection, table } from 'memoir';

const Id = t.strict({ id: t.string });

export const tables = {};
export const events = { Seen: Id };
export const projections = [
  projection({
    name: 'seen',
    version: 1,
    events,
    tables: { seen: table(Id, { primaryKey: 'id' }) },
    on: { Seen: (tx, { data }) => void tx.seen.put(data) },
  }),
];
export const skipBackfill = ['seen'];

export const modulePath = import.meta.filename;

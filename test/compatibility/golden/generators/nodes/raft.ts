// The state machine of the folder `raft-81871ed`.
import * as t from 'io-ts';
import { table } from 'memoir';
import { commandOn } from 'memoir/commands';

const tables = { jobs: table(t.strict({ id: t.string, number: t.number, at: t.number }), { primaryKey: 'id' }) };

export const definitions = {
  tables,
  lineage: 'jobs',
  commands: {
    add: commandOn(tables)(t.string, (tx, id) => tx.jobs.insert({ id, number: tx.nextId('jobs'), at: tx.at }).number),
  },
};

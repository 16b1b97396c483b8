import * as t from 'io-ts';

import { sessionTables } from '../../../src/entries/commands.js';
import { table } from '../../../src/entries/index.js';

/** The session tables of 0.14, whose outcomes lack the offset and the index of their batch. */
export function sessionTablesWithoutOffsets() {
  const sessions = sessionTables()['memoir.sessions'];
  const outcome = { value: t.unknown, refusal: t.union([t.UnknownRecord, t.undefined]) };
  const outcomes = table(t.strict({ user: t.string, client: t.string, sequence: t.number, ...outcome }), {
    primaryKey: ['user', 'client', 'sequence'],
    references: { session: { fields: ['user', 'client'], to: () => sessions, onDelete: 'cascade' } },
  });
  const ids = table(t.strict({ user: t.string, id: t.string, digest: t.number, expires: t.number, ...outcome }), {
    primaryKey: ['user', 'id'],
    expires: 'expires',
  });
  return { 'memoir.sessions': sessions, 'memoir.outcomes': outcomes, 'memoir.commandIds': ids };
}

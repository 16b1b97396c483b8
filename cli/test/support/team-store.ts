import * as t from 'io-ts';
import { table } from 'memoir';

/** For `--definitions` of the command line. */
export const tables = {
  invites: table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' }),
};

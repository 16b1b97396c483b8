import * as t from 'io-ts';
import { table, type Table } from 'memoir';

const Part = t.strict({ id: t.string, within: t.union([t.string, t.undefined]) });

// Each part may be within another one, which can come later in a file.
export const tables = {
  parts: table(Part, {
    primaryKey: 'id',
    references: { within: { fields: ['within'], to: 'self', deferrable: true } },
  }) as Table,
  // Not deferrable: a program can only close a cycle by an update.
  staff: table(t.strict({ firm: t.string, id: t.Int, boss: t.union([t.Int, t.null]) }), {
    primaryKey: ['firm', 'id'],
    references: { boss: { fields: ['firm', 'boss'], to: 'self' } },
  }) as Table,
};

export const modulePath = import.meta.filename;

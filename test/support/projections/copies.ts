// Projections whose rows show whether they were rebuilt. Each copies the keys of a table, and notes in a row the
// release that has inserted it. An update keeps that note, so only a build from empty tables changes it.
import * as z from 'zod';

import { projection, table, type Projection } from '../../../src/entries/index.js';
import type { Db, Tx } from '../../random/model/harness/store-types.js';

const rows = table(z.object({ id: z.string(), release: z.int() }), { primaryKey: 'id' });
export const copyTables = { orders: rows };

interface Copy {
  /** The table that it reads. */
  readonly of: string;
  readonly from?: 'rows';
  readonly refusesInserts?: true;
}

/** By the name of the projection and of its table. */
export type Copies = Readonly<Record<string, Copy>>;

/** The projections of a release. @param changed the one-letter names of those that have version 2 */
export function copiesIn(release: number, copies: Copies, changed = ''): readonly Projection[] {
  return Object.entries(copies).map(([name, { of, from = 'log', refusesInserts }]) => {
    const copy = (tx: Tx, { key }: { readonly key: string }): void => {
      if (tx[name]!.get(key) !== undefined) return;
      if (refusesInserts) throw new Error('refused');
      tx[name]!.insert({ id: key, release });
    };
    const version = changed.includes(name) ? 2 : 1;
    const on = { changes: { [of]: copy } };
    return projection({ name, version, from, sources: { [of]: rows }, tables: { [name]: rows }, on } as never);
  });
}

/** The projections whose rows a release has built. */
export function builtBy(release: number, db: Db): readonly string[] {
  return ['a', 'b', 'c', 'other'].filter((name) => db[name]!.get('o1')!['release'] === release);
}

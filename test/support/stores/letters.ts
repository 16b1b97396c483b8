// A store whose projections can be made large, or made to fail.
import { event, projection, table, type Transaction } from 'memoir';
import * as z from 'zod';

export const tables = { users: table(z.object({ id: z.int(), email: z.string() }), { primaryKey: 'id' }) };

export const events = {
  Joined: event(z.object({ user: z.int(), city: z.string() }), {
    personal: { table: 'users', key: 'user', fields: { city: 'unknown' } },
  }),
};

const letter = table(z.object({ user: z.int(), city: z.string(), text: z.string() }), { primaryKey: 'user' });

/** A row for each user, in a table with the name of the projection. */
export function letters<const N extends string>(name: N, version: number, textOf: (user: number) => string) {
  return projection({
    name,
    version,
    events,
    tables: { [name]: letter } as Record<N, typeof letter>,
    on: { Joined: (tx, { data }) => void (tx as unknown as Letters)[name]!.put({ ...data, text: textOf(data.user) }) },
  });
}

type Letters = Record<string, { put(row: object): unknown }>;

export function noText(): never {
  throw new Error('no template');
}

/** The body of a transaction in which users join. */
export function joining(first: number, count = 1) {
  return (tx: Pick<Transaction<typeof tables, typeof events>, 'emit'>): void => {
    for (let user = first; user < first + count; user++) tx.emit('Joined', { user, city: `City ${user}.` });
  };
}

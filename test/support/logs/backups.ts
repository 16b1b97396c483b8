import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table, type LogPlan } from 'memoir';

export const people = table(t.strict({ id: t.number, name: t.string }), { primaryKey: 'id' });

/** A store in which batch n has the time n × 1000. */
export async function openPeople(log: LogPlan, options: { readonly environment?: string } = {}) {
  let now = 0;
  const store = await openStore({ tables: { people }, log, clock: () => now, onError: () => undefined, ...options });
  const add = async (count: number, name = 'Person'): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const id = store.head + 1;
      now = id * 1000;
      await store.transact((tx) => tx.people.insert({ id, name: `${name} ${id}.` }));
    }
  };
  return { store, add, [Symbol.asyncDispose]: () => store.close() };
}

export async function idsIn(log: LogPlan): Promise<readonly number[]> {
  await using program = await openPeople(log);
  return [...program.store.now().people.scan()].map(({ id }) => id);
}

/** The names and contents of all files in and below a folder, but for the lock. */
export function textIn(dir: string): string {
  return readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith('lock-'))
    .map(({ parentPath, name }) => name + readFileSync(join(parentPath, name), 'latin1'))
    .join('\n');
}

import { deepStrictEqual, strictEqual } from 'node:assert';
import { cpSync } from 'node:fs';

import * as memoir from 'memoir';
import * as mirrors from 'memoir/mirror';
import * as z from 'zod';

import { freshFolder } from '../../durable/folder.js';
import { definitions, fill, inFolder, inMemory, newLog, newSqlite, Ticket, users } from '../desk.js';
import { timed, type SideOf } from '../side.js';

/** A closed folder with n tickets. */
async function written(n: number, perBatch?: number): Promise<string> {
  const dir = freshFolder();
  const store = await fill(await inFolder(dir), n, perBatch);
  await store.close();
  return dir;
}

export const backup: SideOf = async (n) => {
  const log = newLog(await written(n, 1));
  return {
    measure: () =>
      timed(n, async () => {
        const to = freshFolder();
        const restored = newLog();
        await log.backup(to);
        await restored.restore(to);
        strictEqual((await restored.verify()).head, n + 1);
      }),
  };
};

/** It replaces a field by a step. */
const release = {
  ...definitions,
  tables: {
    users,
    tickets: memoir.table(Ticket.omit({ hours: true }).extend({ minutes: z.int() }), {
      primaryKey: 'id',
    }),
  },
  migrate: { tickets: { 2: ({ hours, ...rest }: z.infer<typeof Ticket>) => ({ ...rest, minutes: 60 * hours }) } },
};

export const newRelease: SideOf = async (n) => {
  const original = await written(n);
  return {
    measure() {
      const dir = freshFolder();
      cpSync(original, dir, { recursive: true });
      return timed(n, async () => {
        await using store = await memoir.openStore({ ...release, log: newLog(dir) });
        strictEqual(store.read((db) => db.tickets.get(2))?.minutes, 120);
      });
    },
  };
};

export const planRelease: SideOf = async (n) => {
  const log = newLog(await written(n));
  const plan = async () => deepStrictEqual((await memoir.planRelease({ ...release, log })).problems, []);
  return { measure: () => timed(n, plan) };
};

export const subscription: SideOf = async (n) => {
  const store = await fill(await inFolder(), n);
  let names = 0;
  const load = () =>
    new Promise<void>((resolve, reject) => {
      let rows = 0;
      const loading = store
        .changes({ name: `search-${names++}`, initial: true, tables: ['tickets'] })
        .pipe(
          memoir.handleMessages(({ changes }) => {
            rows += changes.length;
            if (rows < n) return;
            loading.unsubscribe();
            resolve();
          }),
        )
        .subscribe({ error: reject });
    });
  return { measure: () => timed(n, load) };
};

export const mirror: SideOf = (n) => ({
  async measure() {
    using store = await inMemory(n);
    const sqlite = newSqlite();
    const time = await timed(n, () => mirrors.mirror(store, { sqlite, tables: ['tickets'] }).sync());
    strictEqual(sqlite.prepare('select id from tickets').all().length, n);
    return time;
  },
});

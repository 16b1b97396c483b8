// A real server for tests of the supervisor. It erases or restores for as long as its release has a file of that name.
import { existsSync } from 'node:fs';

import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { serve, sessionTables } from 'memoir/server';
import { runServer } from 'memoir/server/node';
import * as z from 'zod';

const dir = process.env['DATA_DIR']!;
const tables = { users: table(z.object({ id: z.string() }), { primaryKey: 'id' }), ...sessionTables() };

await runServer({
  dir,
  async open() {
    const store = await openStore({ tables, log: fileLog({ dir }), waitForLock: 60_000 });
    await store.transact((tx) => tx.users.put({ id: 'ada' }));
    const snapshot = await store.snapshot().toBytes();
    const rewrite = async () => {
      while (existsSync('erase')) await store.erase({ table: 'users', key: 'ada' });
      while (existsSync('restore')) await store.restore(snapshot, { undoErasures: true });
    };
    void rewrite();
    return {
      store,
      handler: serve(store, { commands: {}, authenticate: () => undefined }),
      routes: (_request, response) => response.end(JSON.stringify({ name: 'real', pid: process.pid })),
    };
  },
});

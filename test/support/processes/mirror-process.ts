// Writes to a store, erases from it and mirrors it, until it is killed. Arguments: LOG SEED ADDRESS [SCHEMA]
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

import type pg from 'pg';

import { openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { mirror, type SqliteDatabase } from '../../../src/entries/mirror.js';
import { ALL, bank } from '../mirror/bank.js';
import { TestRandom } from '../random/test-random.js';

const [dir, seed, address, schema] = process.argv.slice(2) as [string, string, string, string?];
const load = createRequire(resolve('package.json'));

function connect() {
  if (schema !== undefined)
    return { postgres: new (load('pg') as typeof pg).Pool({ connectionString: address }), schema };
  return { sqlite: new (load('better-sqlite3') as new (path: string) => SqliteDatabase)(address) };
}

const random = new TestRandom(Number(seed));
const store = await openStore({ ...bank, environment: 'test', log: fileLog({ dir }) });
const copy = mirror(store, { ...connect(), ...ALL });

async function write(): Promise<never> {
  for (;;) {
    const id = `user-${random.below(30)}`;
    const user = { id, email: `${id}@example.org`, cents: random.below(1000) };
    await store.transact((tx) => {
      tx.users.delete(`user-${random.below(60)}`);
      tx.users.put(user);
      tx.emit('Paid', { by: user.email, cents: user.cents });
    });
    if (random.bool(0.02)) await store.erase({ table: 'users', key: id });
  }
}

void write();
// Without a rest, so that most kills hit a transaction.
for (;;) {
  await copy.sync();
  console.log(`have ${copy.position!.offset}`);
  await new Promise((next) => void setImmediate(next));
}

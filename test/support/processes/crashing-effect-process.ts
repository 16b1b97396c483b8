/**
 * Runs effects until none is due: `node crashing-effect-process DIR LIFE KIND [URL]`. The first life emits the events.
 * The handler of `p1` kills the process, while that of `a1` is running. With tenants, the two are in different stores.
 */
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { openStore, type DurableStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';
import { fileLogs, openStores } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';

import { events, mailsTo, tables } from '../effects/mail-effects.js';

type Store = Pick<DurableStore<typeof tables, typeof events>, 'transact' | 'effects' | 'head'>;

const [dir, life, kind, connectionString = ''] = process.argv.slice(2) as [string, string, string, string?];
const print = (line: string): void => void writeSync(1, `${line}\n`);
const name = kind.replaceAll(' ', '_');
const takeoverMs = 600;

const mails = mailsTo(async (id) => {
  print(`begin ${id}`);
  if (life === '1') await emitted;
  await sleep(id === 'a1' ? 200 : 20);
  if (id === 'p1') process.kill(process.pid, 'SIGKILL');
  print(`end ${id}`);
});
const definitions = { tables, events, effects: [mails], environment: 'test', onError: () => undefined };

async function open(): Promise<{ stores: readonly Store[]; close: () => Promise<void> }> {
  const shared = { connectionString, name, takeoverMs };
  if (kind.startsWith('tenants')) {
    const logs = kind === 'tenants in folders' ? fileLogs({ dir }) : postgresLogs(shared);
    const all = await openStores({ ...definitions, logs });
    if (life === '1') for (const tenant of ['a', 'b']) await all.create(tenant);
    const holds = await Promise.all(['a', 'b'].map((tenant) => all.hold(tenant)));
    const closeAll = (): Promise<void> => {
      for (const hold of holds) hold.release();
      return all.close();
    };
    return { stores: holds.map(({ store }) => store), close: closeAll };
  }
  const store = await (kind === 'folder'
    ? openStore({ ...definitions, log: fileLog({ dir }) })
    : openStore({ ...definitions, log: postgresLog({ ...shared, writers: kind === 'one writer' ? 'one' : 'many' }) }));
  return { stores: [store], close: () => store.close() };
}

async function emit(store: Store, ids: readonly string[]): Promise<void> {
  await store.transact((tx) => ids.forEach((id) => tx.emit('Opened', { id }, { stream: id[0]! })));
}

const { stores, close } = await open();
const emitted = life === '1' && Promise.all([emit(stores[0]!, ['a1', 'a2']), emit(stores.at(-1)!, ['p1', 'p2'])]);
await emitted;
for (const store of stores) await store.effects.idle();
for (const { event, parked } of stores.flatMap((store) => store.effects.parked()))
  print(`parked ${String(event.data['id'])}: ${parked!.error}`);
await close();
print('closed');

// Loads and uses memoir within requests, and prints those whose contexts are still in memory while the stores are open.
import { AsyncLocalStorage } from 'node:async_hooks';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import * as t from 'io-ts';

const request = new AsyncLocalStorage<{ name: string }>();
const contexts: WeakRef<{ name: string }>[] = [];

function inRequest<A>(name: string, work: () => A): A {
  const context = { name };
  contexts.push(new WeakRef(context));
  return request.run(context, work);
}

// Node itself keeps the promises of modules, and so this context.
const memoir = await request.run({ name: 'load' }, () => import('../../../src/entries/index.js'));
const { fileLog } = await import('../../../src/entries/log-file.js');

const seen = new Set<string>();
const note = (): void => void seen.add(request.getStore()?.name ?? 'none');
const locks = memoir.table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const events = { Rang: t.strict({}) };
const bell = memoir.effects({ name: 'bell', events, on: { Rang: note } });
const options = { tables: { locks }, events, effects: [bell], environment: 'test' };
const log = (name: string) => fileLog({ dir: join(process.argv[2]!, name) });

async function useStores() {
  const all = await inRequest('open', async () => [
    memoir.createStore(options),
    await memoir.openStore({ ...options, log: log('durable') }),
    await memoir.openStore({ ...options, log: log('sync'), sync: true }),
  ]);
  for (const [i, store] of all.entries()) {
    await inRequest(`write ${i}`, () =>
      store.transactAsync((tx) => {
        tx.locks.put({ id: 'a', until: Date.now() + 60_000 });
        tx.emit('Rang', {});
        memoir.schedule(tx, 'Rang', {}, { at: Date.now() + 60_000, key: 'a' });
      }),
    );
    inRequest(`subscribe ${i}`, () => store.changes().subscribe(note));
    await store.effects.idle();
  }
  return all;
}

const stores = await useStores();
const retained = () => contexts.flatMap((one) => one.deref()?.name ?? []);
// Work that the last request has started may still be under way. The timers above would hold a context for longer.
for (let round = 0; round < 100 && retained().length > 0; round++) {
  await setTimeout(50);
  gc!();
}
console.log(JSON.stringify({ seen: [...seen], retained: retained() }));
for (const store of stores) await store.close();

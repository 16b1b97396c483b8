// A handler whose transactions fail inside async callbacks. Prints the deliveries that are left when the process ends.
import { createStore, effects, table } from 'memoir';
import { z } from 'zod';

const [listener, method] = process.argv.slice(2);
if (listener !== 'none') process.on(listener!, () => undefined);

const tables = { receipts: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const events = { Paid: z.object({ id: z.string() }) };

async function addReceipt(id: string): Promise<void> {
  if (method === 'transact') store.transact((tx) => tx.receipts.insert({ id }));
  else await store.transactAsync((tx) => Promise.resolve(tx.receipts.insert({ id })));
}

const receipts = effects({
  name: 'receipts',
  events,
  retry: { times: 0 },
  on: {
    Paid: ({ data: { id } }): void => void (id === 'handled' ? addReceipt(id).catch(() => undefined) : addReceipt(id)),
  },
});
const store = createStore({ tables, events, effects: [receipts], onError() {} });

process.on('exit', () => {
  const left = { due: store.effects.due().length, parked: store.effects.parked().map(({ parked }) => parked?.error) };
  console.log(JSON.stringify({ ...left, listeners: process.listenerCount('uncaughtExceptionMonitor') }));
});
store.transact((tx) => {
  for (const id of ['handled', 'unhandled']) {
    tx.receipts.insert({ id });
    tx.emit('Paid', { id });
  }
});
await store.effects.idle();

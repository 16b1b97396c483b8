// Runs the saga of the shop to its end: `node checkout-process.mjs DIR POINT`. It kills itself at the point with this
// number. There is one after each batch, and one before and after each action of the payment provider.
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

import type { Int } from 'io-ts';
import { filter, firstValueFrom } from 'rxjs';

import { openCheckout, PAYMENT_MS, type Payments } from '../../../examples/shop/checkout.js';
import { listTimers } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';

const dir = process.argv[2]!;
let pointsLeft = Number(process.argv[3]);
let now = 0;

function passPoint(): void {
  if (--pointsLeft === 0) process.kill(process.pid, 'SIGKILL');
}

/** What the provider has done, as lines of an action and its key. */
const ledger = `${dir}.ledger`;
const readLedger = (): string[] => (existsSync(ledger) ? readFileSync(ledger, 'utf8').trim().split('\n') : []);

function act(action: string, key: string): void {
  passPoint();
  if (!readLedger().includes(`${action}\t${key}`)) appendFileSync(ledger, `${action}\t${key}\n`);
  passPoint();
}

async function untilDecided(order: string): Promise<void> {
  const statuses = (await opening).live((db) => db.orders.getOrThrow(order).status);
  await firstValueFrom(statuses.pipe(filter((status) => status !== 'waiting')));
}

const payments: Payments = {
  async charge(order, _, key) {
    if (order === 'declined') return 'declined';
    if (order === 'late') await untilDecided(order);
    act(`charge ${order}`, key);
    return 'charged';
  },
  refund: (order, key) => Promise.resolve(act(`refund ${order}`, key)),
};

const opening = openCheckout(payments, {
  log: fileLog({ dir }),
  environment: 'test',
  clock: () => now,
  timers: 'manual',
});
const store = await opening;
store.changes().subscribe(passPoint);
await store.transact((tx) => tx.stock.insert({ item: 'lamp', count: 5 }), { id: 'stock' });
for (const order of ['prompt', 'declined', 'late']) {
  await store.run('placeOrder', { order, item: 'lamp', cents: 900 as Int }, { id: order });
  if (order !== 'late') await untilDecided(order);
}
now = PAYMENT_MS;
await store.fireTimers();
await store.effects.idle();

const db = store.now();
const metas = await Array.fromAsync({ length: store.head }, async (_, i) => (await store.batch(i + 1)).meta);
const result = {
  orders: Object.fromEntries(Array.from(db.orders.scan(), ({ id, status }) => [id, status])),
  stock: db.stock.getOrThrow('lamp').count,
  overdue: metas.flatMap(({ timer }) => timer ?? []),
  timers: listTimers(db),
  ledger: readLedger().map((line) => line.split('\t')[0]),
};
console.log(JSON.stringify(result));
await store.close();

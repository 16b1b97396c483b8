// Writes 300 batches to a folder or to PostgreSQL, prints a line, and then commits ten batches a second. Batch n sets
// the count of order 1 to n, with an event in the stream `counter`. Batches 1 to 300 also add order n and its stream.
import { setTimeout } from 'node:timers/promises';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';

import { busyShop } from '../stores/busy-shop.js';

const [place = ''] = process.argv.slice(2);
const log = place.startsWith('postgres')
  ? postgresLog({ connectionString: place, name: 'shop' })
  : fileLog({ dir: place });
const store = await openStore({ ...busyShop, log });

const commit = (count: number) =>
  store.transact(
    (tx) => {
      if (count <= 300) {
        const note = `<img src=x> ${count}`;
        tx.orders.insert({ id: count, note, count: 0 });
        tx.emit('Noted', { note }, { stream: `order-${count}` });
        if (count === 5) tx.emit('Noted', { note }, { stream: 'counter' });
      }
      tx.orders.update(1, { count });
      tx.emit('Counted', { count }, { stream: 'counter' });
    },
    { meta: { actor: count === 5 ? 'ada' : 'clock' } },
  );

await Promise.all(Array.from({ length: 300 }, (_, i) => commit(i + 1)));
console.log('open');
for (let count = 301; ; count++) await Promise.all([commit(count), setTimeout(100)]);

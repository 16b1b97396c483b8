// A tour of memoir in one file: a table, an event, a projection, a live query and the past, and then an RxJS pipeline,
// fp-ts, commands and a cluster. docs/start/tutorial.md explains each step.
// Run it with `node examples/wallet.ts`. It keeps its log in the folder wallet-demo.
import { rmSync } from 'node:fs';

import { either as E, function as F, taskEither as TE } from 'fp-ts';
import * as t from 'io-ts';
import { createStore, openStore, projection, readAt, table, type Transaction, type ViewOf } from 'memoir';
import { commandOn, Rejection } from 'memoir/commands';
import { pipeline, put } from 'memoir/folds';
import { transactTask } from 'memoir/fp';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { localCluster } from 'memoir/testing';
import { filter, map } from 'rxjs';

// 1. Write to a table

const Wallet = t.strict({ user: t.string, cents: t.number });
const tables = { wallets: table(Wallet, { primaryKey: 'user' }) };

rmSync('wallet-demo', { recursive: true, force: true }); // so that you can run this again
const log = fileLog({ dir: 'wallet-demo' });
const first = await openStore({ tables, log });

const batch = await first.transact((tx) => {
  tx.wallets.insert({ user: 'ada', cents: 1000 });
  tx.wallets.insert({ user: 'bob', cents: 500 });
});
console.log(batch.offset); // 1
console.log(first.now().wallets.get('ada')); // { user: 'ada', cents: 1000 }
await first.close();

// 2. Record an event

const Cents = t.refinement(t.number, (cents) => Number.isSafeInteger(cents) && cents > 0, 'Cents');
const Payment = t.strict({ user: t.string, shop: t.string, cents: Cents });
type Payment = t.TypeOf<typeof Payment>;
const events = { Paid: Payment };
type Tx = Transaction<typeof tables, typeof events>;

function pay(tx: Tx, payment: Payment): number {
  const left = tx.wallets.getOrThrow(payment.user).cents - payment.cents;
  if (left < 0) throw new Rejection('InsufficientFunds', 'the wallet has too little money');
  tx.wallets.update(payment.user, { cents: left });
  tx.emit('Paid', payment);
  return left;
}

const second = await openStore({ tables, events, log });
const paid = await second.transact((tx) => pay(tx, { user: 'ada', shop: 'bakery', cents: 200 }));
console.log(paid.result); // 800

const feast = { user: 'ada', shop: 'restaurant', cents: 900 };
await second.transact((tx) => pay(tx, feast)).catch(({ code }: Rejection) => console.log(code)); // InsufficientFunds
await second.close();

// 3. Derive a table with a projection

const Shop = t.strict({ shop: t.string, cents: t.number });
const sales = projection({
  name: 'sales',
  events,
  tables: { shops: table(Shop, { primaryKey: 'shop', indexes: { byCents: ['cents'] } }) },
  on: {
    Paid(tx, { data: { shop, cents } }) {
      tx.shops.put({ shop, cents: (tx.shops.get(shop)?.cents ?? 0) + cents });
    },
  },
});

const store = await openStore({ tables, events, projections: [sales], log });
console.log(store.now().shops.get('bakery')); // { shop: 'bakery', cents: 200 }

// 4. Watch a live query

const topShops = (db: ViewOf<typeof store>) =>
  Array.from(db.shops.scan('byCents', { reverse: true, limit: 3 }), ({ shop }) => shop);

const ranking = store.live(topShops).subscribe((top) => console.log(top)); // [ 'bakery' ], then [ 'cinema', 'bakery' ]
const ticket = { user: 'ada', shop: 'cinema', cents: 300 };
await store.transact((tx) => pay(tx, ticket));
await store.transact((tx) => pay(tx, ticket));
ranking.unsubscribe();

// 5. Read the past

const balance = (db: ViewOf<typeof store>) => db.wallets.get('ada')?.cents;
console.log(store.read(balance)); // 200
console.log(await readAt(store, 1, balance)); // 1000
console.log(await readAt(store, paid.offset, topShops)); // [ 'bakery' ]

const changes = await store.history('wallets', 'ada');
console.log(changes.map(({ after }) => after?.cents)); // [ 1000, 800, 500, 200 ]
await store.close();

// 6. Look into the log: run `npx --no-install memoir studio wallet-demo`

// 7. Write a projection with RxJS

const Duplicate = t.strict({ offset: t.number, user: t.string });
const audit = pipeline({
  name: 'audit',
  events,
  tables: { duplicates: table(Duplicate, { primaryKey: ['offset', 'user'] }) },
  durable: true,
  pipe: ({ events: payments, saved, durable }) =>
    payments.pipe(
      map(({ data, offset }) => ({ ...data, offset })),
      durable.pairwise('lastPayment', { per: ({ user }) => user }),
      filter(([last, current]) => last.shop === current.shop && last.cents === current.cents),
      map(([, { offset, user }]) => put(saved.duplicates, { offset, user })),
    ),
});

const audited = createStore({ tables, events, projections: [audit] });
audited.transact((tx) => tx.wallets.insert({ user: 'ada', cents: 1000 }));
audited.transact((tx) => pay(tx, ticket));
audited.transact((tx) => pay(tx, ticket));
console.log([...audited.now().duplicates.scan()]); // [ { offset: 3, user: 'ada' } ]

// 8. Return failures with fp-ts

function tryPay(tx: Tx, payment: Payment): E.Either<string, number> {
  const wallet = tx.wallets.get(payment.user);
  if (wallet === undefined) return E.left('NoSuchWallet');
  return payment.cents > wallet.cents ? E.left('InsufficientFunds') : E.right(pay(tx, payment));
}

const payTask = (payment: Payment) =>
  F.pipe(
    transactTask(audited, (tx) => tryPay(tx, payment)),
    TE.map(({ result }) => result),
  );

console.log(await payTask(feast)()); // { _tag: 'Left', left: 'InsufficientFunds' }
console.log(await payTask({ user: 'ada', shop: 'bakery', cents: 50 })()); // { _tag: 'Right', right: 350 }

// 9. Run commands

const command = commandOn(tables, events);
const commands = {
  open: command(Wallet, (tx, wallet) => void tx.wallets.insert(wallet)),
  pay: command(Payment, pay),
};
const definitions = { tables, events, projections: [sales], commands };
const service = createStore(definitions);

await service.run('open', { user: 'bob', cents: 500 });
const flowers = { user: 'bob', shop: 'florist', cents: 400 };
console.log((await service.run('pay', flowers)).value); // 100
await service.run('pay', flowers).catch(({ code }: Rejection) => console.log(code)); // InsufficientFunds

// 10. Run a cluster

const cluster = localCluster();
const a = await openNode({ ...definitions, consensus: cluster.member('a') });
const b = await openNode({ ...definitions, consensus: cluster.member('b') });

await a.run('open', { user: 'bob', cents: 500 });
console.log((await b.run('pay', flowers)).value); // 100
console.log(await a.read(topShops)); // [ 'florist' ]
await Promise.all([a.close(), b.close()]);

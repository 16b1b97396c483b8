// The whole design in one file: io-ts events in a log, a decider that returns Either, an RxJS pipeline that maintains
// indexed views, a snapshot, the past, a state machine, and a changed event. docs/start/tutorial.md explains each step.
// Run it with `node examples/wallet.ts`. It keeps its log in the folder wallet-demo.
import { rmSync } from 'node:fs';

import { either as E, function as F } from 'fp-ts';
import * as t from 'io-ts';
import { event, openStore, readAt, table, timeline, type Emitter, type FactOf, type ViewOf } from 'memoir';
import { commandOn, type Rejection } from 'memoir/commands';
import { pipeline, put, scanBy } from 'memoir/folds';
import { eitherDecider, eitherHandler, transactTask, tryDecideOn } from 'memoir/fp';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { localCluster, specificationOf } from 'memoir/testing';
import { filter, map, merge } from 'rxjs';

// 1. Define the events

const Cents = t.refinement(t.number, (cents) => Number.isSafeInteger(cents) && cents > 0, 'Cents');
const Deposit = t.strict({ user: t.string, cents: Cents, byCard: t.boolean });
const Payment = t.strict({ user: t.string, shop: t.string, cents: Cents });
type Payment = t.TypeOf<typeof Payment>;
const events = { Deposited: Deposit, Paid: Payment };

rmSync('wallet-demo', { recursive: true, force: true }); // so that you can run this again
const log = fileLog({ dir: 'wallet-demo' });
const first = await openStore({ events, log });

const batch = await first.transact((tx) => {
  tx.emit('Deposited', { user: 'ada', cents: 1000, byCard: true }, { stream: 'wallet-ada' });
});
console.log(batch.offset); // 1

// 2. Decide with Either

const wallet = eitherDecider({
  initialState: () => 0,
  evolve: (balance: number, { type, data }: FactOf<typeof events>) =>
    type === 'Deposited' ? balance + data.cents : balance - data.cents,
  decide: (payment: Payment, balance) =>
    payment.cents > balance ? E.left('InsufficientFunds' as const) : E.right({ type: 'Paid', data: payment }),
});

const pay = (tx: Emitter<typeof events>, payment: Payment) =>
  F.pipe(
    tryDecideOn(tx, `wallet-${payment.user}`, wallet, payment),
    E.map(({ state }) => state),
  );

const paid = await transactTask(first, (tx) => pay(tx, { user: 'ada', shop: 'bakery', cents: 200 }))();
console.log(E.isRight(paid) && paid.right.result); // 800
const refused = await transactTask(first, (tx) => pay(tx, { user: 'ada', shop: 'cinema', cents: 900 }))();
console.log(refused); // { _tag: 'Left', left: 'InsufficientFunds' }

// 3. Test the rule

const given = specificationOf(wallet);
const deposited = { type: 'Deposited', data: { user: 'ada', cents: 500, byCard: true } } as const;
const spent = { type: 'Paid', data: { user: 'ada', shop: 'bakery', cents: 500 } } as const;
const oneCent = { user: 'ada', shop: 'bakery', cents: 1 };

given([deposited]).when(spent.data).then(spent).thenState(0); // Ada can spend all that she has
given([deposited, spent]).when(oneCent).thenThrows('InsufficientFunds'); // but not a cent more
console.log('the rule holds'); // the rule holds

// 4. Derive tables with a pipeline

const sales = pipeline({
  name: 'sales',
  version: 1,
  events: { Paid: Payment },
  tables: {
    shops: table(t.strict({ shop: t.string, cents: t.number }), {
      primaryKey: 'shop',
      indexes: { byCents: ['cents'] },
    }),
    duplicates: table(t.strict({ offset: t.number, user: t.string }), { primaryKey: ['offset', 'user'] }),
  },
  durable: true,
  pipe({ events: all, saved, durable }) {
    const payments = all.pipe(map(({ data, offset }) => ({ ...data, offset })));
    const totals = payments.pipe(
      scanBy(
        saved.shops,
        ({ shop }) => shop,
        (row, { shop, cents }) => ({ shop, cents: (row?.cents ?? 0) + cents }),
      ),
    );
    const duplicates = payments.pipe(
      durable.pairwise('lastPayment', { per: ({ user }) => user }),
      filter(([last, current]) => last.shop === current.shop && last.cents === current.cents),
      map(([, { offset, user }]) => put(saved.duplicates, { offset, user })),
    );
    return merge(totals, duplicates);
  },
});

await first.close();
const options = { events, projections: [sales] };
const store = await openStore({ ...options, log });
console.log(store.now().shops.get('bakery')); // { shop: 'bakery', cents: 200 }

// 5. Watch a live query

const topShops = (db: ViewOf<typeof store>) =>
  Array.from(db.shops.scan('byCents', { reverse: true, limit: 3 }), ({ shop }) => shop);

const ranking = store.live(topShops).subscribe((top) => console.log(top)); // [ 'bakery' ], then [ 'cinema', 'bakery' ]
await transactTask(store, (tx) => pay(tx, { user: 'ada', shop: 'cinema', cents: 300 }))();
ranking.unsubscribe();

// 6. Continue from a snapshot

console.log(await store.saveSnapshot()); // 4
await store.close();

const reopened = await openStore({ ...options, log });
await transactTask(reopened, (tx) => pay(tx, { user: 'ada', shop: 'cinema', cents: 300 }))();
console.log([...reopened.now().duplicates.scan()]); // [ { offset: 5, user: 'ada' } ]

// 7. Read the past

console.log(await readAt(reopened, 2, topShops)); // [ 'bakery' ]

const revenue = timeline(reopened, (db) => db.shops.get('cinema')?.cents ?? 0, { to: reopened.head });
await revenue.forEach(({ offset, value }) => console.log(offset, value)); // 1 0, then 4 300, then 5 600
await reopened.close();

// 8. Run it as a state machine

const command = commandOn({}, events);
const commands = {
  deposit: command(Deposit, (tx, data) => void tx.emit('Deposited', data, { stream: `wallet-${data.user}` })),
  pay: command(Payment, eitherHandler(pay)),
};
const machine = { ...options, tables: {}, commands, streamsAsState: ['wallet-'] };
const cluster = localCluster();
const a = await openNode({ ...machine, consensus: cluster.member('a') });
const b = await openNode({ ...machine, consensus: cluster.member('b') });

await a.run('deposit', { user: 'bob', cents: 500, byCard: false });
const payment = { user: 'bob', shop: 'florist', cents: 400 };
console.log((await b.run('pay', payment)).value); // 100
await a.run('pay', payment).catch(({ data }: Rejection) => console.log(data)); // InsufficientFunds
console.log(await a.read(topShops)); // [ 'florist' ]
await Promise.all([a.close(), b.close()]);

// 9. Change an event

const DepositV2 = t.strict({
  user: t.string,
  cents: Cents,
  method: t.keyof({ cash: null, card: null, transfer: null }),
});
const Deposited = event(DepositV2, {
  migrate: { 2: ({ byCard, ...rest }: t.TypeOf<typeof Deposit>) => ({ ...rest, method: byCard ? 'card' : 'cash' }) },
});

const next = await openStore({ ...options, events: { ...events, Deposited }, log });
const [oldest] = await Array.fromAsync(next.stream('wallet-ada').read({ limit: 1 }));
console.log(oldest?.data); // { user: 'ada', cents: 1000, method: 'card' }
await next.close();

import { strictEqual } from 'node:assert';

import * as memoir from 'memoir';
import { commandOn } from 'memoir/commands';
import * as replays from 'memoir/replay';
import { serve, sessionTables } from 'memoir/server';
import * as z from 'zod';

import { commitAll, definitions, events, fill, inFolder, newSqlite, reopened, retitle, tables } from '../desk.js';
import { REPEATS_MAX } from '../goals.js';
import { repeat, steps, timed, times, type Pair, type Side, type SideOf } from '../side.js';

interface Paid {
  readonly type: 'Paid';
  readonly data: { readonly sum: number };
}

const account = memoir.decider({
  initialState: () => 0,
  evolve: (balance: number, { data }: Paid) => balance + data.sum,
  decide: (sum: number): Paid[] => (sum === 0 ? [] : [{ type: 'Paid', data: { sum } }]),
});

async function decisions(store: memoir.StoreWith<typeof tables, typeof events>, n: number): Promise<Side> {
  await commitAll(store, n, (tx) => tx.emit('Paid', { sum: 1 }, { stream: 'account' }));
  const pay = async (i: number) => {
    const { result } = await store.transact((tx) => memoir.decideOn(tx, 'account', account, 1));
    strictEqual(result.state, n + i + 1);
  };
  return { measure: steps(100, pay) };
}

export const decideInMemory: SideOf = (n) => decisions(memoir.createStore(definitions), n);
export const decideInFolder: SideOf = async (n) => decisions(await inFolder(), n);

/** Enough for all repetitions, so that no stream is read twice. */
const STREAMS = 100;
const STREAMS_READ = STREAMS / REPEATS_MAX;

export const firstDecision: Pair = [
  async (n) => {
    const store = await reopened(async (first) =>
      commitAll(await fill(first, 1000), n * STREAMS, (tx, i) => {
        tx.emit('Paid', { sum: 1 }, { stream: `account-${i % STREAMS}` });
        times(10, (row) => retitle((10 * i + row) % 1000, i)(tx));
      }),
    );
    const decide = (i: number) => store.transact((tx) => memoir.decideOn(tx, `account-${i}`, account, 0));
    return { measure: steps(STREAMS_READ, async (i) => strictEqual((await decide(i)).result.state, n)) };
  },
  (n) => {
    const db = newSqlite();
    db.exec('create table log (position integer primary key, stream, data); create index byStream on log (stream)');
    const insert = db.prepare('insert into log (stream, data) values (?, ?)');
    db.exec('begin');
    times(n * STREAMS, (i) => insert.run(`account-${i % STREAMS}`, JSON.stringify({ type: 'Paid', data: { sum: 1 } })));
    db.exec('commit');
    const select = db.prepare('select data from log where stream = ? order by position');
    const balanceOf = (i: number) =>
      (select.all(`account-${i}`) as { data: string }[]).reduce(
        (balance, { data }) => balance + (JSON.parse(data) as Paid).data.sum,
        0,
      );
    return { measure: steps(STREAMS_READ, (i) => strictEqual(balanceOf(i), n)) };
  },
];

const visit = commandOn(tables)(
  z.int(),
  (tx) => void tx.users.update(0, (user) => ({ ...user, lastSeen: user.lastSeen + 1 })),
  {
    allow: true,
  },
);
const commands = { visit };

const withCommands = (clock = Date.now) =>
  fill(memoir.createStore({ ...definitions, tables: { ...tables, ...sessionTables() }, commands, clock }), 0);

const visitsIn = (db: Pick<memoir.View<typeof tables>, 'users'>) => db.users.get(0)?.lastSeen;

export const run: SideOf = async (n) => {
  const store = await withCommands();
  let runs = 0;
  const next = () => store.run('visit', runs, { id: `request-${runs++}` });
  await repeat(n, next);
  return { measure: steps(100, next), check: () => strictEqual(store.read(visitsIn), runs) };
};

export const timers: SideOf = (n) => ({
  async measure() {
    let now = Date.now();
    using store = await withCommands(() => now);
    store.transact((tx) => times(n, (i) => memoir.schedule(tx, visit, i, { at: now + 60_000 + i })));
    now += 60_000 + n;
    const time = await timed(n, () => store.fireTimers());
    strictEqual(store.read(visitsIn), n);
    return time;
  },
});

export const effects: SideOf = (n) => ({
  async measure() {
    let sent = 0;
    const receipts = memoir.effects({ name: 'receipts', events, on: { Paid: () => void sent++ } });
    using store = memoir.createStore({ ...definitions, effects: [receipts] });
    const time = await timed(n, () => {
      times(n, () => store.transact((tx) => tx.emit('Paid', { sum: 1 })));
      return store.effects.idle();
    });
    strictEqual(sent, n);
    return time;
  },
});

export const replay: SideOf = async (n) => {
  const store = await withCommands();
  const at = store.head;
  const handler = serve(store, { commands, record: true, authenticate: () => undefined });
  await repeat(n, (i) => handler.run('visit', i, { user: { id: 'ada' } }));
  return {
    async measure() {
      using onto = await store.fork({ at });
      const time = await timed(n, () => replays.replay(store, { onto, commands }));
      strictEqual(onto.read(visitsIn), n);
      return time;
    },
  };
};

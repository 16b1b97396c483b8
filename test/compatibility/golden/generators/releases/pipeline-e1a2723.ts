/**
 * Writes the folder `pipeline-e1a2723`: a state of each durable operator, partly in a snapshot and partly in the log.
 * `recorded.json` has the rows in that folder, and those that 0.12 computes from them after `writeLater`.
 *
 *     npx tsx test/compatibility/golden/generators/releases/pipeline-e1a2723.ts FOLDER BUILT_CHECKOUT_OF_e1a2723
 */
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { map, merge } from 'rxjs';

import * as folds from '../../../../../src/entries/folds.js';
import * as index from '../../../../../src/entries/index.js';
import * as file from '../../../../../src/entries/log-file.js';

interface Payment {
  readonly user: string;
  readonly cents: number;
  readonly offset: number;
}

const present = { ...index, ...folds, ...file };
const events = { Paid: t.strict({ user: t.string, cents: t.number }), RateSet: t.strict({ rate: t.number }) };
const Figure = t.strict({ offset: t.number, name: t.string, value: t.number });
const byUser = { per: ({ user }: Payment) => user };

export function openFolder(dir: string, { fileLog, ofType, openStore, pipeline, put, table } = present) {
  const figures = pipeline({
    name: 'figures',
    events,
    tables: { figures: table(Figure, { primaryKey: ['offset', 'name'] }) },
    durable: true,
    pipe({ events: all, saved, durable }) {
      const payments = all.pipe(
        ofType('Paid'),
        map(({ data, offset }) => ({ ...data, offset })),
      );
      const rates = all.pipe(
        ofType('RateSet'),
        map(({ data }) => data.rate),
      );
      const save = (name: string, { offset }: { readonly offset: number }, value: number) =>
        put(saved.figures, { offset, name, value });
      const add = (sum: Payment, next: Payment) => ({ ...next, cents: sum.cents + next.cents });
      const count = (seen: { count: number; since: Date } | undefined, payment: Payment) => {
        const state = { count: (seen?.count ?? 0) + 1, since: seen?.since ?? new Date(payment.offset) };
        return { state, emit: [{ ...payment, cents: 1000 * state.count + state.since.getTime() }] };
      };
      return merge(
        payments.pipe(
          durable.scan('sum', add, { user: '', cents: 0, offset: 0 }, byUser),
          map((sum) => save('sum', sum, sum.cents)),
        ),
        payments.pipe(
          durable.pairwise('rise', byUser),
          map(([last, next]) => save('rise', next, next.cents - last.cents)),
        ),
        payments.pipe(
          durable.distinctUntilChanged('payer', { equals: (last, next) => last.user === next.user }),
          map((payment) => save('payer', payment, payment.cents)),
        ),
        payments.pipe(
          durable.withLatestFrom('fee', rates),
          map(([payment, rate]) => save('fee', payment, payment.cents * rate)),
        ),
        payments.pipe(
          durable.step('count', count, byUser),
          map((payment) => save('count', payment, payment.cents)),
        ),
      );
    },
  });
  return openStore({ events, projections: [figures], stateHash: true, clock: () => 1, log: fileLog({ dir }) });
}

type Stored = Awaited<ReturnType<typeof openFolder>>;

const pay = (store: Stored, user: string, cents: number) => store.transact((tx) => tx.emit('Paid', { user, cents }));

export async function writeLater(store: Stored): Promise<void> {
  await pay(store, 'bob', 70);
  await pay(store, 'ada', 110);
}

export const stateOf = (store: Stored) => ({
  head: store.head,
  hash: store.stateHash(),
  figures: [...store.now().figures.scan()],
});

async function write(target: string, checkout: string): Promise<void> {
  const load = (name: string): Promise<object> => import(join(checkout, 'dist', `${name}.js`));
  const released = Object.assign(
    {},
    ...(await Promise.all(['index', 'folds', 'log-file'].map(load))),
  ) as typeof present;
  const [dir, copy] = [join(target, 'folder'), join(target, 'copy')];
  const store = await openFolder(dir, released);
  await store.transact((tx) => tx.emit('RateSet', { rate: 3 }));
  await pay(store, 'ada', 10);
  await pay(store, 'ada', 25);
  await store.saveSnapshot();
  await pay(store, 'bob', 40);
  const stored = stateOf(store);
  await store.close();
  // A lock names the process and the machine.
  for (const name of readdirSync(dir)) if (name.startsWith('lock')) rmSync(join(dir, name));

  cpSync(dir, copy, { recursive: true });
  const continued = await openFolder(copy, released);
  await writeLater(continued);
  writeFileSync(join(target, 'recorded.json'), `${JSON.stringify({ stored, later: stateOf(continued) })}\n`);
  await continued.close();
  rmSync(copy, { recursive: true });
}

if (process.argv[1] === import.meta.filename) await write(process.argv[2]!, process.argv[3]!);

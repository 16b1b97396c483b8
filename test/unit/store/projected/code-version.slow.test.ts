import { openStore, projection, readSnapshot, type ProjectedStore, type Tables, type View } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { tap } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';

import { SHORT_LOG_MAX } from '../../../../src/projections/checks/code-version.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { events, keyed, tables, totalsOf, unseeded, users } from '../../../support/stores/payment-pipelines.js';

/** A program whose log has a payment of 5, and then `padding` empty batches. */
async function program(padding = SHORT_LOG_MAX) {
  const dir = testFolder();
  const open = async (codeVersion: string | undefined) => {
    const options = { tables: { users }, events, onError() {} } as const;
    const store = await openStore({ ...options, log: fileLog({ dir }), codeVersion });
    onTestFinished(() => store.close());
    return store;
  };
  const running = {
    store: await open('1'),
    pay: async (sum: number) => (await running.store.transact((tx) => tx.emit('Paid', { user: 'ada', sum }))).offset,
    async restart(codeVersion: string | undefined) {
      await running.store.close();
      return (running.store = await open(codeVersion));
    },
  };
  await running.pay(5);
  await Promise.all(Array.from({ length: padding }, () => running.store.transact(() => {}, { evenEmpty: true })));
  return running;
}

function totals(factor: number, onFold = () => {}) {
  return projection({
    name: 'totals',
    events,
    tables,
    on: {
      Paid(tx, { data: { user, sum } }) {
        onFold();
        tx.totals.put({ user, sum: (tx.totals.get(user)?.sum ?? 0) + factor * sum });
      },
    },
  });
}

async function saved(projected: Pick<ProjectedStore<Tables>, 'snapshot'>) {
  return { snapshot: await readSnapshot(await projected.snapshot().toBytes(), { codec: avro }) };
}

const sumOf = (report: { now(): Pick<View<typeof tables>, 'totals'> }) => report.now().totals.get('ada')?.sum;

it('folds only the batches after a snapshot that the same code has built or verified', async () => {
  const { store, pay, restart } = await program();
  let snapshot = await saved(await store.project(totals(1)));
  await pay(1);
  const folds = [];
  for (const codeVersion of ['1', '1', '2', '2', undefined, undefined, '2']) {
    let count = 0;
    const report = await (
      await restart(codeVersion)
    ).project(
      totals(1, () => count++),
      snapshot,
    );
    expect(sumOf(report)).toBe(6);
    folds.push(count);
    snapshot = await saved(report);
  }
  expect(folds).toEqual([1, 0, 2, 0, 2, 2, 2]);
});

it('verifies a short log whatever the snapshot records', async () => {
  const { store } = await program(SHORT_LOG_MAX - 1);
  expect(sumOf(await store.project(totals(2), await saved(await store.project(totals(1)))))).toBe(10);
});

it.each([1, 2])('records nothing after a replay from batch %i with another definition', async (offset) => {
  const { store, pay } = await program();
  await pay(1);
  const first = await store.project(totals(1), { keep: 'all' });
  await saved(first);
  await first.replay(offset, totals(2));
  await first.waitFor(store.head);
  expect(sumOf(first)).not.toBe(6);
  expect(sumOf(await store.project(totals(1), await saved(first)))).toBe(6);
});

it('records nothing while it follows a projection that was replayed with another definition', async () => {
  const { store } = await program();
  const copies = projection({
    name: 'copies',
    sources: tables,
    tables: { copies: tables.totals },
    on: { changes: { totals: (tx, { after }) => void tx.copies.put(after!) } },
  });
  const first = await store.project(totals(1), { keep: 'all' });
  await first.replay(1, totals(2));
  await first.waitFor(store.head);
  const snapshot = await saved(await first.project(copies));
  const report = await (await store.project(totals(1))).project(copies, snapshot);
  expect(report.now().copies.get('ada')?.sum).toBe(5);
});

it('records nothing for rows that it could not verify', async () => {
  const { store, restart } = await program();
  const snapshot = await saved(await store.project(totals(1)));
  const next = await restart('2');
  const failing = totals(2, () => {
    throw new Error('the rates are not loaded yet');
  });
  const kept = await next.project(failing, snapshot);
  expect([sumOf(kept), sumOf(await next.project(totals(2), await saved(kept)))]).toEqual([5, 10]);
});

it('checks the first batch of a resumed pipeline that has had only one batch with input', async () => {
  const { store, pay } = await program();
  const definition = totalsOf(unseeded);
  const first = await store.project(definition);
  const snapshot = await saved(first);
  first.close();
  await pay(1);
  await expect(store.project(definition, snapshot)).rejects.toMatchObject({ reason: 'HiddenState' });
});

it('resumes a pipeline without folding once it has passed two batches with input', async () => {
  const { store, pay } = await program();
  await pay(1);
  let writes = 0;
  const definition = totalsOf((input) => keyed(input).pipe(tap(() => writes++)));
  const snapshot = await saved(await store.project(definition));
  writes = 0;
  const second = await store.project(definition, snapshot);
  expect([sumOf(await store.project(definition, await saved(second))), writes]).toEqual([6, 0]);
});

it('verifies a pipeline that has subscribed again, and finds the state that it has lost', async () => {
  const { store, pay } = await program();
  const definition = totalsOf(unseeded);
  await store.transact((tx) => tx.users.put({ id: 'bob', city: 'York' }));
  const first = await store.project(definition);
  await store.erase({ table: 'users', key: 'bob' });
  await first.waitFor(await pay(1));
  await expect(store.project(definition, await saved(first))).rejects.toMatchObject({ reason: 'HiddenState' });
});

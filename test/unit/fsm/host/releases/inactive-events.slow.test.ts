import { firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import type { ClusterNode } from '../../../../../src/entries/fsm.js';
import { deciderStateAt, event, projection, readAt, table } from '../../../../../src/entries/index.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

const Paid = z.object({ sum: z.int() });
const events = { Paid, Seen: z.object({}) };
const tables = { notes: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const emit = commandOn(tables, events)(z.enum(['Paid', 'Seen']), (tx, type) => {
  if (type === 'Paid') tx.emit(type, { sum: 5 }, { stream: type });
  else tx.emit(type, {}, { stream: type });
});
const v1 = { tables, events, commands: { emit }, environment: 'test' };
const withPaid = (type: object) => ({ events: { ...events, Paid: type } });
const aliased = withPaid(event(z.object({ amount: z.int() }), { fields: { amount: { aliases: ['sum'] } } }));
const renamed = { events: { Seen: events.Seen, Settled: event(Paid, { aliases: ['Paid'] }) } };
const refusal = { code: 'LogRefused', reason: 'ReleaseInactive', event: 'Paid' };
const PATIENT = { timeout: 20_000 };

type Type = keyof typeof events;
type Store = ClusterNode<typeof tables, Record<never, never>, typeof events>['store'];

/** A node with one event of each type, whose next release is not active yet. */
async function beforeActivation(changes: object) {
  const { open } = testCluster({ hasFolders: true });
  const old = await open('n1', v1);
  const offsets = { Paid: (await old.run('emit', 'Paid')).offset, Seen: (await old.run('emit', 'Seen')).offset };
  await old.close();
  const node = await open('n1', { ...v1, release: 2, previous: v1, activation: 'manual', ...changes });
  await node.read(() => undefined);
  return { node, offsets, store: node.store as unknown as Store, previous: node.previous!.store as unknown as Store };
}

function record(store: Store, options: object): unknown[] {
  const seen: unknown[] = [];
  const subscription = store.changes({ from: 1, ...options }).subscribe({
    next(item) {
      seen.push(...item.events.map(({ data }) => data));
      (item as { ack?(): void }).ack?.();
    },
    error: (error: unknown) => seen.push(error),
  });
  onTestFinished(() => subscription.unsubscribe());
  return seen;
}

const folding = (type: Type) =>
  projection({ name: 'fold', events, tables: { folded: tables.notes }, on: { [type]: () => undefined } });
const counting = { initialState: () => 0, evolve: (count: number) => count + 1 };
const attempt = async (read: () => unknown): Promise<unknown> => await read();

const READS: Readonly<Record<string, (store: Store, type: Type, at: number) => unknown>> = {
  batch: async (store, _, at) => (await store.batch(at)).events,
  steps: (store, _, at) => Array.fromAsync(store.steps({ from: at, to: at }), ({ batch }) => batch.events),
  stream: (store, type) => Array.fromAsync(store.stream(type).read()),
  deciderStateAt: (store, type, at) => deciderStateAt(store, at, type, counting),
  changes: (store, type, from) => firstValueFrom(store.changes({ from, events: [type] })),
  follow: (store, type, from) => store.follow({ from, events: [type] }).return!(),
  consume: (store, type) => store.consume(() => undefined, { events: [type], policy: 'drop' }).close(),
  project: async (store, type) => (await store.project(folding(type))).close(),
  readAt: (store, type, at) => readAt(store, at, () => 0, { projections: [folding(type)] }),
};

describe('the events of a node', () => {
  it.each(Object.entries(READS))('refuses in %s only a type that differs in the active release', async (_, read) => {
    const { node, store, previous, offsets } = await beforeActivation(aliased);
    await expect(attempt(() => read(store, 'Paid', offsets.Paid))).rejects.toMatchObject(refusal);
    await read(store, 'Seen', offsets.Seen);
    await read(previous, 'Paid', offsets.Paid);
    await node.activate();
    await expect(attempt(() => read(previous, 'Paid', offsets.Paid))).rejects.toMatchObject(refusal);
    await read(store, 'Paid', offsets.Paid);
  });

  it('refuses reads of all events, but not the rest of a batch or a stream', async () => {
    const { store, offsets } = await beforeActivation(aliased);
    for (const read of [() => store.changes(), () => store.fork()])
      await expect(attempt(read)).rejects.toMatchObject(refusal);
    expect((await store.batch(offsets.Paid)).changes).toEqual([]);
    expect([store.stream('Paid').head, await store.stream('Paid').floor]).toEqual([1, 1]);
    await store.follow({ tables: ['notes'] }).return!();
  });

  it.each([
    ['an alias', aliased, 'Paid', { amount: 5 }],
    [
      'a default',
      withPaid(event(Paid.extend({ fee: z.int() }), { fields: { fee: { default: 1 } } })),
      'Paid',
      { sum: 5, fee: 1 },
    ],
    ['a migration', withPaid(event(Paid, { migrate: { 2: () => ({ sum: 500 }) } })), 'Paid', { sum: 500 }],
    ['a new name', renamed, 'Settled', { sum: 5 }],
  ])('lets subscriptions wait for a type with %s', async (_, changes, type, data) => {
    const { node, store } = await beforeActivation(changes);
    await expect(attempt(() => store.changes({ events: [type as Type] }))).rejects.toMatchObject({
      ...refusal,
      event: type,
    });
    const seen = [record(store, { name: 'one', events: [type] }), record(store, { name: 'all' })];
    const other = record(store, { name: 'other', events: ['Seen'] });
    await expect.poll(() => other, PATIENT).toEqual([{}]);
    expect(seen).toEqual([[], []]);
    await node.activate();
    await expect.poll(() => seen, PATIENT).toEqual([[data], [data, {}]]);
  });

  it('streams a type that gets an optional field, and a new type', async () => {
    const next = { ...events, Paid: Paid.extend({ note: z.string().optional() }), Sent: z.object({ to: z.string() }) };
    const send = commandOn(tables, next)(z.null(), (tx) => void tx.emit('Sent', { to: 'ada' }));
    const { node, store } = await beforeActivation({ events: next, commands: { emit, send } });
    const seen = [{}, { events: ['Paid', 'Sent'] }, { name: 'sent', events: ['Sent'] }].map((one) =>
      record(store, one),
    );
    await expect.poll(() => seen, PATIENT).toEqual([[{ sum: 5 }, {}], [{ sum: 5 }], []]);
    await expect(attempt(() => store.changes({ events: ['Typo' as Type] }))).rejects.toMatchObject({
      code: 'EventUnknown',
    });
    await node.activate();
    await node.run('send', null);
    await expect
      .poll(() => seen.map((one) => one.at(-1)), PATIENT)
      .toEqual([{ to: 'ada' }, { to: 'ada' }, { to: 'ada' }]);
  });

  it('refuses a type that a release removes, or brings back', async () => {
    const { open } = testCluster({ hasFolders: true });
    const v2 = { ...v1, events: { Seen: events.Seen }, retired: ['Paid'], release: 2 };
    const first = await open('n1', v1);
    await first.run('emit', 'Paid');
    await first.close();
    for (const next of [
      { ...v2, previous: v1 },
      { ...v1, release: 3, previous: v2 },
    ]) {
      const node = await open('n1', { ...next, activation: 'manual' });
      await node.read(() => undefined);
      await expect(attempt(() => node.store.changes())).rejects.toMatchObject(refusal);
      await node.activate();
      await node.close();
    }
  });
});

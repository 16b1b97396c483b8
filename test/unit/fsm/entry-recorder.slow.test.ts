import { join } from 'node:path';

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { effects, event, openStore, recordedCommand, schedule, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { replay } from '../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { hashesOf, testCluster, type TestNode } from '../../support/state-machines/nodes.js';
import { eraseAsAdvised } from '../../support/stores/erase-as-advised.js';

const Person = z.object({ id: z.string(), email: z.string() });
const tables = {
  people: table(Person, { primaryKey: 'id' }),
  orders: table(z.object({ id: z.number(), total: z.number(), origin: z.string() }), { primaryKey: 'id' }),
  locks: table(z.object({ id: z.string(), until: z.number() }), { primaryKey: 'id', expires: 'until' }),
  ...sessionTables(),
};
const events = { Due: event(z.object({}), { personal: [] }) };
const command = commandOn(tables, events);

/** Writes all that a handler can know of its entry. */
const orderWith = (factor: number) =>
  command(
    z.object({ sum: z.number() }),
    (tx, input, info) => {
      input.sum *= factor;
      if (input.sum < 0) throw new Rejection('Negative', 'the sum is negative');
      const origin = JSON.stringify([info, tx.random()]);
      return tx.orders.insert({ id: tx.nextId('orders'), total: input.sum, origin }).id;
    },
    { allow: true },
  );

const commands = {
  order: orderWith(2),
  join: command(Person, (tx, person) => void tx.people.put(person)),
  invite: command(z.object({ by: z.string(), phone: z.string() }), () => undefined, {
    personal: { table: 'people', key: 'by', fields: { phone: 'none' } },
  }),
  login: command(z.object({ name: z.string(), password: z.string() }), () => undefined, { omit: ['password'] }),
  any: command(z.unknown(), () => undefined),
  lock: command(z.null(), (tx) => {
    tx.locks.put({ id: 'a', until: tx.at + 50 });
    schedule(tx, 'Due', {}, { at: tx.at });
  }),
};
const plain = { tables, events, commands };
const recording = { ...plain, record: { user: ['role'] } };
const user = { id: 'ada', role: 'admin' };

function served(node: TestNode, options: object = {}) {
  const handler = serve(node, { commands: { order: commands.order }, authenticate: () => user, ...options } as never);
  onTestFinished(() => handler.close());
  return (sum: number) => handler.run('order' as never, { sum } as never, { user });
}

async function recordsOf({ store }: TestNode) {
  const batches = await Array.fromAsync({ length: store.head }, (_, i) => store.batch(i + 1));
  return batches.flatMap((batch) => recordedCommand(batch) ?? []);
}

async function replayOf({ store }: TestNode, at: number, handlers: object = commands) {
  using onto = await store.fork({ at });
  return await replay(store, { onto, commands: handlers as never });
}

/** Three accepted commands, three rejected ones, and a repetition. */
async function placeOrders(node: TestNode) {
  const order = served(node);
  await node.run('order', { sum: 1 });
  for (let i = 0; i < 2; i++) await node.run('order', { sum: 2 }, { id: 'once' });
  await order(3);
  await expect(node.run('order', { sum: -1 })).rejects.toMatchObject({ code: 'Negative' });
  await expect(node.run('order', { sum: -2 }, { id: 'bad' })).rejects.toMatchObject({ code: 'Negative' });
  await expect(order(-3)).rejects.toMatchObject({ code: 'Negative' });
}

describe('a release with record', () => {
  it('stores the same records on all nodes, with the inputs from before the handler', async () => {
    const { openThree, errors } = testCluster({ hasFolders: true });
    const nodes = await openThree(recording);
    await placeOrders(nodes[1]);
    expect((await hashesOf(...nodes)).size).toBe(1);
    const [records, ...others] = await Promise.all(nodes.map(recordsOf));
    expect(others).toEqual([records, records]);
    expect(records).toMatchObject([
      { input: { sum: 1 }, user: { id: 'memoir.node' }, outcome: { status: 'accepted' }, incomplete: undefined },
      { input: { sum: 2 }, id: 'once', outcome: { value: 2 } },
      { input: { sum: 3 }, user, outcome: { value: 3 } },
      ...[-1, -2, -3].map((sum) => ({ input: { sum }, outcome: { code: 'Negative' }, incomplete: undefined })),
    ]);
    expect(errors).toEqual([]);
  });

  it('leaves out omitted fields', async () => {
    const node = await testCluster().open('n1', recording);
    await node.run('login', { name: 'ada', password: 'hunter2' });
    expect((await recordsOf(node)).map(({ input, incomplete }) => [input, incomplete])).toEqual([
      [{ name: 'ada' }, 'omitted'],
    ]);
  });

  it('refuses a field named like a secret', async () => {
    const login = command(z.object({ name: z.string(), password: z.string() }), () => undefined);
    const careless = { ...recording, commands: { ...commands, login } };
    await expect(testCluster().open('n1', careless)).rejects.toMatchObject({ path: 'commands.login' });
    await testCluster().open('n1', { ...careless, record: false });
    const node = await testCluster().open('n1', recording);
    served(node);
    await node.run('login', { name: 'ada', password: 'hunter2' });
    expect((await recordsOf(node)).map(({ input }) => input)).toEqual([{ name: 'ada' }]);
  });

  it('accepts a command whose input is too deep or too large to record', async () => {
    const node = await testCluster().open('n1', recording);
    await node.run('any', JSON.parse('['.repeat(255) + ']'.repeat(255)));
    await node.run('any', 'x'.repeat(2 ** 18));
    expect((await recordsOf(node)).map(({ incomplete }) => incomplete)).toEqual(['unstorable', 'unstorable']);
  });

  it('lets an erasure find declared and undeclared values in the records', async () => {
    const { open, root } = testCluster({ hasFolders: true });
    const node = await open('n1', recording);
    const joined = await node.run('join', { id: 'p1', email: 'ada@example.org' });
    const invited = await node.run('invite', { by: 'p1', phone: '555 0100' });
    await node.close();
    const log = fileLog({ dir: join(root, 'copy') });
    await log.restore(join(root, 'n1'));
    await using copy = await openStore({ tables, events, log });
    await eraseAsAdvised(copy, { table: 'people', key: 'p1' }, { texts: ['ada@example.org'] });
    const records = await Array.fromAsync([joined, invited], async ({ offset }) =>
      recordedCommand(await copy.batch(offset)),
    );
    expect(records).toMatchObject([{ incomplete: 'erased' }, { input: { phone: 'none' } }]);
    expect(JSON.stringify(records)).not.toContain('ada@example.org');
  });

  it('is refused with invalid options, and by createFsm', async () => {
    const opening = testCluster().open('n1', { ...plain, record: { user: 'role' } });
    await expect(opening).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'record.user' });
    expect(() => createFsm(recording)).toThrow('a state machine has no option record');
  });
});

describe('a replay of a node', () => {
  it('reproduces the recorded commands, and carries over the batches of expiry and effects', async () => {
    const deliver = vi.fn<() => void>();
    const email = effects({ name: 'email', events, on: { Due: deliver } });
    const node = await testCluster({ hasFolders: true }).open('n1', {
      ...recording,
      effects: [email],
      environment: 'test',
    });
    await node.run('lock', null);
    await expect.poll(() => deliver).toHaveBeenCalled();
    await node.effects.idle();
    await expect.poll(() => node.read((db) => (db as unknown as { locks: Set<never> }).locks.size)).toBe(0);
    await placeOrders(node);
    const report = await replayOf(node, 0);
    expect(report).toMatchObject({ verdict: 'same', commands: { order: { replayed: 6 } }, merged: [], warnings: [] });
    const fixed = await replayOf(node, 0, { ...commands, order: orderWith(10) });
    expect(fixed).toMatchObject({ rows: [10, 20, 30].map((total) => ({ after: { total } })), warnings: [] });
  });

  it('can be merged with later commands, and repeats undos and merges without running them', async () => {
    const nodes = await testCluster({ hasFolders: true }).openThree(recording);
    const [node] = nodes;
    const fixed = { ...commands, order: orderWith(10) };
    await placeOrders(node);
    await node.undo((await node.run('order', { sum: 4 })).offset);
    using onto = await node.store.fork({ at: 0 });
    expect(await replay(node.store, { onto, commands: fixed as never })).toMatchObject({ merged: [], warnings: [] });
    await node.run('lock', null);
    await nodes[1].run('order', { sum: 5 });
    const { offset } = await node.merge(onto, { catchUp: true });
    expect((await node.store.batch(offset)).changes.filter(({ kind }) => kind !== 'delete')).toMatchObject(
      [10, 20, 30, 50].map((total) => ({ after: { total } })),
    );
    // The lock can expire between two reads.
    await expect.poll(async () => (await hashesOf(...nodes)).size).toBe(1);
    expect(await replayOf(node, 0, fixed)).toMatchObject({ rows: [], merged: [] });
  });

  it('lists the commands of the releases that did not record', async () => {
    const { open } = testCluster({ hasFolders: true });
    const releases = [plain, { ...recording, release: 2 }, { ...plain, release: 3 }];
    const offsets: number[] = [];
    let node: TestNode | undefined;
    for (const release of releases) {
      await node?.close();
      node = await open('n1', release);
      await node.waitForRelease();
      offsets.push((await node.run('order', { sum: 1 })).offset);
    }
    const { merged, counts } = await replayOf(node!, 0);
    expect(merged).toEqual([offsets[0], offsets[2]].map((offset) => ({ offset, name: 'order', reason: 'unrecorded' })));
    expect(counts).toMatchObject({ replayed: 1, differentBatches: 0 });
  });

  it('has tested nothing if no release has recorded', async () => {
    const node = await testCluster().open('n1', plain);
    await node.run('order', { sum: 1 });
    expect((await replayOf(node, 0)).verdict).toBe('untested');
  });
});

it.each([
  [true, false],
  [{ user: ['role'] }, true],
])('serve refuses record %j if the release has %j', async (record, ofRelease) => {
  const node = await testCluster().open('n1', { ...plain, record: ofRelease });
  expect(() => served(node, { record })).toThrow(
    expect.objectContaining({ code: 'DefinitionInvalid', path: 'record' }),
  );
});

it('serve accepts record true if the release records', async () => {
  const node = await testCluster().open('n1', { ...plain, record: { user: ['role'] } });
  await served(node, { record: true })(1);
  expect(await recordsOf(node)).toHaveLength(1);
});

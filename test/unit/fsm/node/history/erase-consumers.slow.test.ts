import { join } from 'node:path';

import type { Observable } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { toCloudEvents, toDebezium } from '../../../../../src/entries/formats.js';
import type { ConsensusListener } from '../../../../../src/entries/fsm.js';
import { event, type MemoirError } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { serve } from '../../../../../src/entries/server.js';
import type { AnyMessage } from '../../../../../src/changes/subscriptions/subscription-types.js';
import { readUntil } from '../../../../support/servers/served-node.js';
import { atSwitch } from '../../../../support/state-machines/erasing-nodes.js';
import { idsOf, Job, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';
import { whenWritten } from '../../../../support/state-machines/written-folder.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

const PATIENT = { timeout: 20_000 };
const EVENTS = { events: ['Added'] };
const JOBS = { tables: ['jobs'] };

const events = { Added: event(Job, { personal: { table: 'jobs', key: 'id', fields: { name: 'erased' } } }) };
const add = commandOn(v1.tables, events)(Job, (tx, one) => void tx.emit('Added', tx.jobs.put(one)));
const release = { ...v1, environment: 'test', events, commands: { add }, subscriptions: ['broker'] };

const addJob = (node: TestNode, id: string) => node.run('add', { id, name: `${id}@example.org` });
const erase = (node: TestNode, key: string) => eraseAsAdvised(node, { table: 'jobs', key });
const eraseName = (node: TestNode, key: string) => node.erase({ table: 'jobs', key }, { fields: { name: 'erased' } });
const next = ({ store }: TestNode) => ({ lineage: store.lineage, offset: store.head + 1 });

/** Two nodes with the job of ada. */
async function started() {
  const test = testCluster({ hasFolders: true });
  const open = (id: string) => test.open(id, release);
  const n1 = await open('n1');
  const n2 = await open('n2');
  await addJob(n2, 'ada');
  await idsOf(n1);
  return { ...test, open, n1, n2 };
}

/** Collects the items of a stream. It does not subscribe again after an error. */
function read({ store }: TestNode, options: object, { acks = true } = {}) {
  const items: AnyMessage[] = [];
  const reader = {
    items,
    error: undefined as MemoirError | undefined,
    /** The id of the job in each event. */
    jobs: () => items.flatMap((item) => (item.events as AnyMessage['events'] | undefined) ?? []).map(idOfJob),
    hasJobs: (...ids: string[]) => expect.poll(() => reader.error ?? reader.jobs(), PATIENT).toEqual(ids),
    fails: (code: string) => expect.poll(() => reader.error?.code, PATIENT).toBe(code),
    stop: () => subscription.unsubscribe(),
  };
  const start = 'after' in options && { from: 'now' as never };
  const subscription = (store.changes({ ...start, ...options }) as unknown as Observable<AnyMessage>).subscribe({
    next(item) {
      // Copy the item, since a reset that is acknowledged without being read causes a warning.
      items.push({ ...item });
      if (acks && 'ack' in item) item.ack();
    },
    error: (error: MemoirError) => (reader.error = error),
  });
  onTestFinished(reader.stop);
  return reader;
}

const idOfJob = ({ data }: AnyMessage['events'][number]) => data['id'];

/** The position of a subscriber that has caught up. */
async function positionOf(node: TestNode, options: object): Promise<string> {
  const reader = read(node, { ...options, after: undefined, markers: true });
  // A `progress` marker can follow at any time.
  const caughtUp = () => reader.items.find(({ marker }) => marker === 'caughtUp');
  await expect.poll(caughtUp, PATIENT).toBeDefined();
  reader.stop();
  return caughtUp()!.position;
}

/** The ids that a broker would get for the whole history of a node. */
async function messageIds(node: TestNode, options: object = { after: undefined }, lineage = node.store.lineage) {
  await idsOf(node);
  const { head } = node.store;
  const reader = read(node, { ...options, from: 1, erasures: 'handled' });
  await expect.poll(() => reader.items.at(-1)?.offset, PATIENT).toBeGreaterThanOrEqual(head);
  reader.stop();
  const added = reader.items.filter((item) => item.events.length > 0);
  return added.map((item) => {
    const [cloud] = toCloudEvents(item, { lineage });
    const [change] = toDebezium(item, { lineage });
    return [cloud!.id, cloud!.lineage, change!.id, change!.source.lineage];
  });
}

it('keeps the ids of messages through erasures, restarts and a new node, but not through a restore', async () => {
  const { n1, n2, open, root, errors } = await started();
  const first = await messageIds(n1);
  const named = await messageIds(n1, {}, 'shop');
  await eraseName(n1, 'ada');
  await addJob(n1, 'bob');
  const second = await messageIds(n2);
  expect([second[0], second[1]![1]]).toEqual([first[0], n1.store.lineage]);
  await eraseName(n1, 'bob');
  await n2.close();
  for (const node of [n1, await open('n2'), await open('n3')]) expect(await messageIds(node)).toEqual(second);
  expect(await messageIds(n1, {}), 'plain batches').toEqual(second);
  expect((await messageIds(n1, {}, 'shop'))[0], 'a lineage that the program has chosen').toEqual(named[0]);

  const backup = join(root, 'backup');
  await whenWritten(n1, join(root, 'n1'));
  await fileLog({ dir: join(root, 'n1') }).updateBackup(backup);
  await n1.restore(fileLog({ dir: backup }));
  expect((await messageIds(n1)).map(([, lineage]) => lineage)).toEqual([n1.store.lineage, n1.store.lineage]);
  expect(errors).toEqual([]);
});

it('continues open streams, reloads a copy, and warns those that miss the erased rows', async () => {
  const { n1, n2, errors } = await started();
  const from = { lineage: n2.store.lineage, offset: 1 };
  const continued = [{}, { after: undefined }, { name: 'local' }].map((one) => read(n2, { ...EVENTS, from, ...one }));
  const filtered = read(n2, { ...JOBS, kinds: ['insert'], markers: true });
  const copy = read(n2, { ...JOBS, initial: true });
  const others = [JOBS, {}, { ...JOBS, ...EVENTS }, { ...JOBS, after: undefined }].map((one) => read(n2, one));
  const follower = n2.store.follow({ ...EVENTS, from } as object);
  await follower.next();
  await expect.poll(() => copy.items.at(-1)?.marker, PATIENT).toBe('loaded');

  const { offset } = await erase(n1, 'ada');
  await addJob(n1, 'bob');
  await eraseName(n1, 'bob');
  await addJob(n1, 'zoe');
  for (const reader of continued) await reader.hasJobs('ada', 'bob', 'zoe');
  expect((await follower.next()).value).toMatchObject({ events: [{ data: { id: 'bob' } }] });
  await follower.return!();
  expect(filtered.items).toContainEqual({ marker: 'progress', offset, erasure: offset });
  expect(filtered.items.map(({ marker }) => marker)).not.toContain('reset');
  const rows = () => copy.items.slice(copy.items.findLastIndex(({ marker }) => marker === 'reset'));
  const names = () => rows().flatMap(({ changes }) => changes.map(({ after }) => after?.['name']));
  await expect.poll(names, PATIENT).toEqual(['erased', 'zoe@example.org']);
  for (const { items } of others) await expect.poll(() => items.at(-1)?.offset, PATIENT).toBe(n1.store.head);
  expect(new Set(errors.map(({ reason }) => reason))).toEqual(new Set(['ErasureMissed']));
});

it('continues saved positions on any node after several erasures, until a restore', async () => {
  const { cluster, n1, n2, open, root } = await started();
  const from = next(n1);
  const after = await positionOf(n1, EVENTS);
  const ofCopy = await positionOf(n1, { ...JOBS, ...EVENTS, initial: true });
  await addJob(n1, 'bob');
  await erase(n1, 'ada');
  cluster.elect('n2');
  const { offset } = await addJob(n2, 'zoe');
  await eraseName(n2, 'bob');
  const n3 = await open('n3');
  await idsOf(n3);

  for (const options of [{ from }, { from, after: undefined }, { after }, { from, name: 'local' }])
    await read(n3, { ...EVENTS, ...options }).hasJobs('bob', 'zoe');
  await read(n3, { ...EVENTS, from: { ...from, offset: offset + 1 } }).hasJobs();
  const shared = read(n2, { ...EVENTS, name: 'broker', after: () => after });
  await shared.hasJobs('bob', 'zoe');
  expect(shared.items[0]!.previous).toBe(after);
  await read(n3, { from, markers: true }).hasJobs('bob', 'zoe');
  const copy = read(n3, { ...JOBS, ...EVENTS, initial: true, after: ofCopy });
  await copy.hasJobs('bob', 'zoe');
  await expect.poll(() => copy.items.map(({ marker }) => marker), PATIENT).toContain('reset');

  const backup = join(root, 'backup');
  await whenWritten(n2, join(root, 'n2'));
  await fileLog({ dir: join(root, 'n2') }).updateBackup(backup);
  await n2.restore(fileLog({ dir: backup }));
  expect(() => read(n2, { ...EVENTS, from })).toThrow(expect.objectContaining({ code: 'LineageChanged' }));
  await read(n2, { ...EVENTS, after }).fails('LineageChanged');
});

it('does not repeat the messages that a subscriber of the cluster has acknowledged during the pause', async () => {
  const { n1, n2, errors } = await started();
  const broker = read(n1, { ...EVENTS, name: 'broker', from: 1 }, { acks: false });
  await broker.hasJobs('ada');
  const { offset } = broker.items[0]!;
  atSwitch(n1, (propose) => (broker.items[0]!.ack(), propose()));
  await eraseName(n1, 'ada');
  const saved = () => (n2.store as unknown as { consumers(): { offset: number }[] }).consumers()[0]?.offset;
  await expect.poll(saved, PATIENT).toBeGreaterThanOrEqual(offset);
  await addJob(n1, 'bob');
  await broker.hasJobs('ada', 'bob');
  broker.stop();
  await read(n2, { ...EVENTS, name: 'broker' }).hasJobs('bob');
  expect(errors).toEqual([]);
});

it('lets a node that has yet to switch wait for a position from after the erasure', async () => {
  const { cluster, open } = testCluster({ hasFolders: true });
  let applied: Promise<unknown> = Promise.resolve();
  const start = (listener: ConsensusListener) =>
    cluster.member('n2').start({ ...listener, apply: (entries) => applied.then(() => listener.apply(entries)) });
  const n1 = await open('n1', release);
  const late = await open('n2', release, { start });
  const resumed = Promise.withResolvers<void>();
  onTestFinished(() => resumed.resolve());
  const { offset } = await addJob(late, 'ada');
  atSwitch(n1, (propose) => ((applied = resumed.promise), propose()));
  const erasure = eraseName(n1, 'ada');
  await expect.poll(() => n1.store.head, PATIENT).toBeGreaterThan(offset);
  const reader = read(late, { ...EVENTS, after: await positionOf(n1, EVENTS) });
  expect(late.store.head).toBe(offset);
  resumed.resolve();
  await erasure;
  await addJob(n1, 'zoe');
  await reader.hasJobs('zoe');
});

it('resumes the events and the changes of a server from a position before the erasure', async () => {
  const { n1 } = await started();
  const access = { jobs: { read: true, past: true } };
  const handler = serve(n1, {
    authenticate: () => ({ user: { id: 'clerk' } }),
    access,
    events: { Added: true },
  } as never);
  onTestFinished(() => handler.close());
  const { lineage, offset } = next(n1);
  const get = (path: string) => handler(new Request(`http://jobs.test/${path}?from=${lineage}:${offset}`));
  await eraseName(n1, 'ada');
  await addJob(n1, 'bob');
  expect(await readUntil(await get('events'), 'bob@')).toMatch(new RegExp(`${n1.store.lineage}.*bob@`));
  expect(await readUntil(await get('changes'), 'bob@')).not.toContain('ada@');
});

import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { JetStreamBlockStore } from '../../../../src/storage/jetstream/jetstream-block-store.js';
import type { JetStreamOptions } from '../../../../src/storage/jetstream/jetstream-options.js';
import { blocksOf, bytesOf, fill, filled } from '../../../support/logs/block-store-contract.js';
import { observed, refused } from '../../../support/logs/block-warnings.js';
import { DatabaseCluster } from '../../../support/databases/database-cluster.js';

let server: DatabaseCluster;
let operator: NatsConnection;
let streams: JetStreamManager['streams'];
beforeAll(async () => {
  server = await DatabaseCluster.start('nats', { nodes: 1 });
  operator = await connect({ servers: [...server.urls] });
  ({ streams } = await jetstreamManager(operator));
});
afterAll(async () => {
  await operator.close();
  await server.stop();
});

let name = 'log';
beforeEach(() => void (name += 'x'));

async function open(options: Partial<JetStreamOptions> = {}) {
  return observed(await JetStreamBlockStore.open({ name, servers: server.urls, replicas: 1, ...options }));
}

/** Creates a stream as an operator would, with the defaults of NATS. */
async function create(kind: 'blocks' | 'values', settings: object): Promise<void> {
  const subject = `memoir.${name}.${kind}`;
  const own =
    kind === 'blocks'
      ? { subjects: [subject], republish: { src: subject, dest: `memoir.${name}.stored` } }
      : { subjects: [`${subject}.*`], max_msgs_per_subject: 1 };
  await streams.add({ name: `memoir_${name}_${kind}`, ...own, ...settings });
}

describe.each(['blocks', 'values'] as const)('an existing stream of %s', (kind) => {
  const own = kind === 'blocks' ? { max_msgs_per_subject: 100 } : { discard_new_per_subject: true, discard: 'new' };
  it.each([
    { max_bytes: 1e6 },
    { max_msgs: 100 },
    { max_age: 3_600e9 },
    { storage: 'memory' },
    { retention: 'interest' },
    { retention: 'workqueue' },
    { allow_rollup_hdrs: true },
    { no_ack: true },
    { sources: [{ name: 'other' }] },
    { mirror: { name: 'other' }, subjects: [], republish: undefined },
    { subjects: [`other.${kind}`], republish: undefined },
    own,
  ])('is refused with %j', async (settings) => {
    await create(kind, settings);
    await expect(open()).rejects.toMatchObject(refused(new RegExp(`${name}_${kind} .*${Object.keys(settings)[0]}`)));
  });

  it('is accepted with limits that refuse new messages', async () => {
    await create(kind, { discard: 'new', max_bytes: 1e6, max_msgs: 100, max_msg_size: 10_000 });
    const { store, warnings } = await open();
    const largest = new Uint8Array(store.bytesMax);
    await store.append(1, largest);
    await store.put('name', largest);
    expect(warnings).toEqual([]);
  });
});

it('names all settings that are wrong', async () => {
  const republish = { src: `memoir.${name}.blocks`, dest: `memoir.${name}.stored`, headers_only: true };
  await create('blocks', { max_age: 3_600e9, max_bytes: 1e6, republish });
  const reasons = ['max_age', 'max_bytes', 'headers_only'].map((setting) => expect.stringContaining(setting));
  await expect(open()).rejects.toMatchObject({ reasons });
});

it('only warns of stream settings that cannot lose data, and can follow without `republish`', async () => {
  await create('blocks', { republish: undefined });
  await create('values', { max_msgs_per_subject: -1 });
  const { store, warnings } = await open({ replicas: 3 });
  const named = ['num_replicas', 'republish', 'num_replicas', 'max_msgs_per_subject'];
  expect(warnings).toEqual(named.map((setting) => expect.stringContaining(setting)));
  const following = blocksOf(store.follow(1, new AbortController().signal), 3);
  await fill(store, 3);
  expect(await following).toEqual(filled(1, 3));
});

it('stops writing while an operator has made the stream unsafe', async () => {
  const { store, warnings } = await open();
  await streams.update(`memoir_${name}_blocks`, { max_age: 3_600e9 });
  let last = 0;
  const append = () =>
    store.append(last + 1, bytesOf('block')).then(
      () => ++last,
      (error: unknown) => error,
    );
  await expect.poll(append, { interval: 100 }).toMatchObject(refused(/max_age/));
  expect(await store.range()).toEqual({ first: 1, last });
  expect(warnings).toEqual([expect.stringContaining('max_age')]);
  await streams.update(`memoir_${name}_blocks`, { max_age: 0 });
  await fill(store, last + 1, last + 1);
});

it('says at once that one server cannot have three replicas', async () => {
  await expect(open({ replicas: 3, timeoutMs: 600_000 })).rejects.toMatchObject(refused(/non-clustered.*replicas: 1/));
});

it('says at once that a stream denies purges, or is gone', async () => {
  await create('blocks', { deny_purge: true });
  const { store } = await open({ timeoutMs: 600_000 });
  await fill(store, 3);
  await expect(store.truncate(3)).rejects.toMatchObject(refused(/deny_purge/));
  await streams.delete(`memoir_${name}_blocks`);
  await expect(store.range()).rejects.toMatchObject(refused(/not found.*deleted/));
});

it('tells a follower of a block that an operator has deleted', async () => {
  const { store } = await open({ timeoutMs: 1_000 });
  await fill(store, 3);
  await streams.deleteMessage(`memoir_${name}_blocks`, 2);
  await expect(blocksOf(store.follow(1, new AbortController().signal))).rejects.toMatchObject(refused(/block 2/));
});

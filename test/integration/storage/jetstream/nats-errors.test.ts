/** Permissions, limits and topologies that operators set up. */
import { setTimeout as sleep } from 'node:timers/promises';

import { connect, headers, type NatsConnection } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';

import { JetStreamBlockStore } from '../../../../src/storage/jetstream/jetstream-block-store.js';
import type { JetStreamOptions } from '../../../../src/storage/jetstream/jetstream-options.js';
import { blocksOf, bytesOf, fill, filled } from '../../../support/logs/block-store-contract.js';
import { observed, refused } from '../../../support/logs/block-warnings.js';
import { DatabaseCluster, freePorts, type ClusterOptions } from '../../../support/databases/database-cluster.js';

const never = new AbortController().signal;
const app = { user: 'app', pass: 'secret' };
const admin = { user: 'admin', pass: 'secret' };

async function start(options: ClusterOptions = {}): Promise<DatabaseCluster> {
  const server = await DatabaseCluster.start('nats', { nodes: 1, ...options });
  onTestFinished(() => server.stop());
  return server;
}

async function open({ urls }: DatabaseCluster, options: Partial<JetStreamOptions> = {}) {
  return observed(await JetStreamBlockStore.open({ name: 'log', servers: urls, replicas: 1, ...options }));
}

async function operator({ urls }: DatabaseCluster, credentials = {}): Promise<NatsConnection> {
  const connection = await connect({ servers: [...urls], ...credentials });
  onTestFinished(() => connection.close());
  return connection;
}

/** The number of requests to JetStream within a time. */
async function requestsWithin(ms: number, connection: NatsConnection): Promise<number> {
  const requests = connection.subscribe('$JS.API.>', { callback: () => undefined });
  await sleep(ms);
  return requests.getReceived();
}

describe('a user', () => {
  /** The permissions that the doc comment of `jetstreamLog` lists. */
  const documented = {
    publish: [
      'memoir.log.blocks',
      'memoir.log.values.*',
      ...['INFO', 'CREATE', 'MSG.GET', 'PURGE'].flatMap((request) =>
        ['blocks', 'values'].map((stream) => `$JS.API.STREAM.${request}.memoir_log_${stream}`),
      ),
    ],
    subscribe: ['memoir.log.stored', '_INBOX.>'],
  };
  const users = (changes: object = {}) => ({
    authorization: { users: [admin, { ...app, permissions: documented, ...changes }] },
  });
  const subscribing = (...subscribe: string[]) => users({ permissions: { ...documented, subscribe } });

  it('needs no more than the documented permissions', async () => {
    const { store, warnings } = await open(await start({ settings: users() }), { connection: app });
    const following = blocksOf(store.follow(1, never), 3);
    await fill(store, 3);
    expect(await following).toEqual(filled(1, 3));
    await store.truncate(3);
    await store.put('name', bytesOf('value'));
    expect([await store.list(''), await store.get('name')]).toEqual([['name'], bytesOf('value')]);
    await store.delete('name');
    expect(warnings).toEqual([]);
  });

  it.each(['at first', 'any more'])('who may not subscribe %s is told so, and asks once a second', async (when) => {
    const server = await start({ settings: when === 'at first' ? subscribing('_INBOX.>') : users() });
    const { store, warnings } = await open(server, { connection: app });
    const following = blocksOf(store.follow(1, never), 1);
    await store.range();
    // The server refuses logins while it reloads its users. Only a warning that follows shows that it has done so.
    if (when === 'any more') server.reload(subscribing('_INBOX.>'));
    await expect.poll(() => warnings).toEqual([expect.stringMatching(/Permissions.*subscribe to memoir.log.stored/)]);
    expect(await requestsWithin(1_500, await operator(server, admin))).toBeLessThan(5);
    await fill(store, 1);
    expect(await following).toEqual(filled(1, 1));
  });

  it('who may not receive answers is told so', async () => {
    const server = await start({ settings: subscribing('memoir.>') });
    await expect(open(server, { connection: app })).rejects.toMatchObject(refused(/Subscription to "_INBOX/));
  });

  it('is told that its password has changed, and goes on when that is undone', async () => {
    const server = await start({ settings: users() });
    const { store, warnings } = await open(server, { connection: app, timeoutMs: 600_000 });
    const following = blocksOf(store.follow(1, never), 1).catch((error: unknown) => error);
    server.reload(users({ pass: 'another' }));
    await expect.poll(() => warnings).toEqual([expect.stringContaining('Authorization Violation')]);
    await expect(store.append(1, bytesOf('block'))).rejects.toMatchObject(refused(/Authorization.*credentials/));
    expect(await following).toMatchObject(refused(/Authorization/));
    server.reload(users());
    await expect.poll(() => store.range().catch(() => undefined)).toEqual({ first: 1, last: 0 });
  });
});

describe('a limit is named:', () => {
  const account = (settings: object) => ({ accounts: { APP: { users: [app], ...settings } } });

  it.each([
    [{}, /not enabled for the user's account/],
    [{ jetstream: { max_streams: 1 } }, /max_streams/],
    [{ jetstream: { max_bytes_required: true } }, /streamBytesMax/],
  ])('the limit of an account with %j', async (settings, message) => {
    const server = await start({ settings: account(settings) });
    await expect(open(server, { connection: app, timeoutMs: 600_000 })).rejects.toMatchObject(refused(message));
  });

  it('the connection limit', async () => {
    const server = await start({ settings: { max_connections: 1 } });
    await operator(server);
    await expect(open(server, { timeoutMs: 1_000 })).rejects.toMatchObject(refused(/max(imum |_)connections/));
  });

  it('the connection limit of a cluster whose servers name each other', async () => {
    const cluster = await start({ nodes: 2, settings: { max_connections: 1 } });
    for (const url of cluster.urls) {
      const connection = await connect({ servers: url, ignoreClusterUpdates: true });
      onTestFinished(() => connection.close());
    }
    await expect(open(cluster, { timeoutMs: 500 })).rejects.toMatchObject(refused(/max(imum |_)connections/));
  });

  it('the subscription limit', async () => {
    const { store, warnings } = await open(await start({ settings: { max_subscriptions: 1 } }));
    const following = blocksOf(store.follow(1, never), 1);
    await expect.poll(() => warnings).toEqual([expect.stringContaining('maximum subscriptions')]);
    await fill(store, 1);
    expect(await following).toEqual(filled(1, 1));
  });
});

describe('a follower', () => {
  it('says why it cannot reconnect', async () => {
    const server = await start();
    const { store, warnings } = await open(server, { timeoutMs: 4_000 });
    await server.kill(0);
    const following = blocksOf(store.follow(1, never), 1);
    await expect.poll(() => warnings).toEqual([expect.stringContaining('connection refused')]);
    await server.restart(0);
    await fill(store, 1);
    expect(await following).toEqual(filled(1, 1));
  });

  it('does not ask again and again for a block that the stream does not have', async () => {
    const server = await start();
    const { store } = await open(server);
    const following = blocksOf(store.follow(1, never), 1);
    await store.range();
    const connection = await operator(server);
    const later = headers();
    later.set('Nats-Sequence', '7');
    for (const options of [{}, { headers: later }]) connection.publish('memoir.log.stored', 'lost', options);
    expect(await requestsWithin(500, connection)).toBeLessThan(5);
    await fill(store, 1);
    expect(await following).toEqual(filled(1, 1));
  });
});

describe('a log is reached', () => {
  const use = async ({ store, warnings }: Awaited<ReturnType<typeof open>>) => {
    const following = blocksOf(store.follow(1, never), 3);
    await fill(store, 3);
    expect([await following, await blocksOf(store.read(1, 3))]).toEqual([filled(1, 3), filled(1, 3)]);
    await store.put('name', bytesOf('value'));
    expect([await store.get('name'), warnings]).toEqual([bytesOf('value'), []]);
  };

  it('in another domain, from a leaf node', async () => {
    const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
    const hub = await start({ jetstream: { domain: 'hub' }, settings: { leafnodes: { listen } } });
    const settings = { server_name: 'leaf', leafnodes: { remotes: [{ url: `nats://${listen}` }] } };
    const leaf = await start({ jetstream: { domain: 'edge' }, settings });
    await use(await open(leaf, { domain: 'hub' }));
    expect(await (await open(hub)).store.range()).toEqual({ first: 1, last: 3 });
    await expect(open(leaf, { domain: 'typo', timeoutMs: 1_000 })).rejects.toMatchObject(
      refused(/domain or apiPrefix/),
    );
  });

  it('in another account', async () => {
    const services = ['$JS.API.>', 'memoir.log.blocks', 'memoir.log.values.*'];
    const stored = 'memoir.log.stored';
    const exports = [...services.map((service) => ({ service })), { stream: stored }];
    const imports = [
      ...services.map((subject) => ({ service: { account: 'DATA', subject }, to: subject.replace('$JS.API', 'data') })),
      { stream: { account: 'DATA', subject: stored } },
    ];
    const accounts = { DATA: { jetstream: 'enabled', exports }, APP: { users: [app], imports } };
    await use(await open(await start({ settings: { accounts } }), { connection: app, apiPrefix: 'data' }));
  });

  it.each([{ domain: 'a.b' }, { apiPrefix: 'data.>' }, { apiPrefix: 'data', domain: 'hub' }])(
    'never with %j',
    async (options) => {
      const opening = JetStreamBlockStore.open({
        name: 'log',
        servers: ['nats://127.0.0.1:1'],
        timeoutMs: 1,
        ...options,
      });
      await expect(opening).rejects.toMatchObject({ code: 'OptionInvalid', path: Object.keys(options)[0] });
    },
  );
});

/** A subscriber answers in the place of JetStream, with the errors in server/errors.json of NATS 2.11. */
describe('an append to a newer server', () => {
  const overloaded = { code: 429, err_code: 10_167, description: 'too many requests' };

  async function refusing(times: number, error: object, timeoutMs = 30_000) {
    const server = await start();
    const connection = await operator(server);
    const answer = (subject: string, body: (tokens: string[]) => object) =>
      connection.subscribe(subject, { callback: (_, m) => void m.respond(JSON.stringify(body(m.subject.split('.')))) });
    const settings = { storage: 'file', retention: 'limits', num_replicas: 1 };
    answer('fake.STREAM.INFO.*', (tokens) => {
      const subjects = [tokens.at(-1)!.endsWith('blocks') ? 'memoir.log.blocks' : 'memoir.log.values.*'];
      return { config: { ...settings, subjects }, state: { first_seq: 0, last_seq: 0 } };
    });
    answer('fake.STREAM.MSG.GET.*', () => ({
      error: { code: 404, err_code: 10_037, description: 'no message found' },
    }));
    let left = times;
    const appends = answer('memoir.log.blocks', () => ({ stream: 'blocks', ...(left-- > 0 ? { error } : { seq: 1 }) }));
    await connection.flush();
    return { appends, store: (await open(server, { apiPrefix: 'fake', timeoutMs })).store };
  }

  it.each([overloaded, { code: 400, err_code: 10_164, description: 'wrong last sequence' }])(
    'is repeated after %j',
    async (error) => {
      const { store, appends } = await refusing(2, error);
      await fill(store, 1);
      expect(appends.getReceived()).toBe(3);
    },
  );

  it('is repeated less and less often while the stream is overloaded', async () => {
    const { store, appends } = await refusing(Infinity, overloaded, 2_000);
    await expect(store.append(1, bytesOf('block'))).rejects.toMatchObject(refused(/too many.*max_buffered_msgs/));
    expect(appends.getReceived()).toBeLessThan(7);
  });
});

import { expect, it, onTestFinished } from 'vitest';

import { JetStreamBlockStore } from '../../../../src/storage/jetstream/jetstream-block-store.js';
import type { JetStreamOptions } from '../../../../src/storage/jetstream/jetstream-options.js';
import { blocksOf, bytesOf, fill, filled } from '../../../support/logs/block-store-contract.js';
import { DatabaseCluster } from '../../../support/databases/database-cluster.js';

async function open(cluster: DatabaseCluster, options?: Partial<JetStreamOptions>): Promise<JetStreamBlockStore> {
  const store = await JetStreamBlockStore.open({ name: 'log', servers: cluster.urls, ...options });
  onTestFinished(() => store.close());
  return store;
}

it('uses TLS, and signs in with a name and a password that no error shows', async () => {
  const users = [
    { user: 'app', password: 'secret' },
    { user: 'guest', password: 'secret', permissions: { publish: ['$JS.API.STREAM.>'], subscribe: ['_INBOX.>'] } },
  ];
  const cluster = await DatabaseCluster.start('nats', { isSecure: true, settings: { authorization: { users } } });
  onTestFinished(() => cluster.stop());
  const tls = { ca: cluster.certificates.join('\n') };
  const store = await open(cluster, { connection: { tls, user: 'app', pass: 'secret' } });
  await fill(store, 3);

  const refusal = async (work: Promise<unknown>): Promise<string> => {
    const error: unknown = await work.catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'LogRefused' });
    return JSON.stringify(error, ['message', 'code', 'cause']);
  };
  const wrong = await refusal(open(cluster, { connection: { tls, user: 'app', pass: 'secret?' } }));
  expect(wrong).toContain('Authorization Violation');
  expect(wrong).not.toContain('secret');
  const guest = await open(cluster, { connection: { tls, user: 'guest', pass: 'secret' } });
  expect(await guest.range()).toEqual({ first: 1, last: 3 });
  expect(await refusal(guest.append(4, bytesOf('block')))).toContain('memoir.log.blocks');
  expect(await blocksOf(store.read(1, 3))).toEqual(filled(1, 3));
  expect(await refusal(open(cluster, { timeoutMs: 2_000 }))).toContain('certificate');
});

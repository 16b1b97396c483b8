import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { EtcdBlockStore, type EtcdOptions } from '../../../../src/storage/etcd/etcd-block-store.js';
import { askEtcd } from '../../../support/databases/ask-etcd.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { blocksOf, bytesOf, fill, filled } from '../../../support/logs/block-store-contract.js';
import { DatabaseCluster } from '../../../support/databases/database-cluster.js';

const TOKEN_SECONDS = 1;

let cluster: DatabaseCluster;
let secure: DatabaseCluster;
beforeAll(async () => {
  [cluster, secure] = await Promise.all([
    DatabaseCluster.start('etcd', { args: ['--auth-token-ttl', String(TOKEN_SECONDS)] }),
    DatabaseCluster.start('etcd', { isSecure: true }),
  ]);
});
afterAll(() => Promise.all([cluster.stop(), secure.stop()]));

function open(options: Partial<EtcdOptions>): EtcdBlockStore {
  const store = new EtcdBlockStore({ name: 'log', endpoints: cluster.urls, ...options });
  onTestFinished(() => store.close());
  return store;
}

it('signs in with a name and a password, again when its token has expired', async () => {
  const ask = (path: string, body: object) => askEtcd(cluster.urls[0]!, path, body);
  await ask('auth/role/add', { name: 'root' });
  for (const [name, password] of [
    ['root', 'secret'],
    ['guest', 'guest'],
  ] as const)
    await ask('auth/user/add', { name, password });
  await ask('auth/user/grant', { user: 'root', role: 'root' });
  await ask('auth/enable', {});

  const store = open({ username: 'root', password: 'secret' });
  const following = blocksOf(store.follow(1, new AbortController().signal), 20);
  await fill(store, 10);
  await sleep(TOKEN_SECONDS * 3_000);
  await fill(store, 20, 11);
  expect(await following).toEqual(filled(1, 20));

  for (const [options, message] of [
    [{}, /user name is empty/],
    [{ username: 'root', password: 'wrong' }, /invalid user ID or password/],
    [{ username: 'guest', password: 'guest' }, /permission denied/],
  ] as const) {
    const refused = { code: 'LogRefused', message: expect.stringMatching(message) };
    await expect(open(options).append(21, bytesOf('block'))).rejects.toMatchObject(refused);
    await expect(blocksOf(open(options).follow(1, new AbortController().signal))).rejects.toMatchObject(refused);
  }
});

it('checks the certificates of the nodes', async () => {
  const store = open({ endpoints: secure.urls, tls: { ca: secure.certificates } });
  const following = blocksOf(store.follow(1, new AbortController().signal), 20);
  await fill(store, 20);
  expect(await following).toEqual(filled(1, 20));
  const distrusting = open({ endpoints: secure.urls, timeoutMs: 2_000 });
  const refused = { code: 'LogRefused', message: expect.stringContaining('certificate') };
  await expect(distrusting.range()).rejects.toMatchObject(refused);
});

it('authenticates as the user that its client certificate names', async () => {
  const dir = testFolder();
  const create = (user: string) => {
    const [keyFile, certFile] = [join(dir, `${user}.key`), join(dir, `${user}.pem`)];
    const args = [
      'req',
      '-x509',
      '-newkey',
      'ec',
      '-pkeyopt',
      'ec_paramgen_curve:prime256v1',
      '-nodes',
      '-days',
      '2',
      '-subj',
      `/CN=${user}`,
      '-addext',
      'subjectAltName=IP:127.0.0.1',
      '-keyout',
      keyFile,
      '-out',
      certFile,
    ];
    execFileSync('openssl', args, { stdio: 'pipe' });
    return { keyFile, certFile, key: readFileSync(keyFile, 'utf8'), cert: readFileSync(certFile, 'utf8') };
  };
  const [node, root] = [create('node'), create('root')];
  const trusted = join(dir, 'trusted.pem');
  writeFileSync(trusted, node.cert + root.cert);
  const strictly = ['--auto-tls=false', '--client-cert-auth', '--trusted-ca-file', trusted];
  const strict = await DatabaseCluster.start('etcd', {
    isSecure: true,
    args: [...strictly, '--cert-file', node.certFile, '--key-file', node.keyFile],
  });
  onTestFinished(() => strict.stop());
  const tls = { ca: node.cert, cert: root.cert, key: root.key };
  const ask = (path: string, body: object) =>
    new Promise((resolve, reject) => {
      const sent = request(`${strict.urls[0]}/v3/${path}`, { method: 'POST', ...tls }, (answer) => {
        answer.resume().on('end', () => resolve(answer.statusCode));
      });
      sent.on('error', reject).end(JSON.stringify(body));
    });
  expect(await ask('auth/user/add', { name: 'root', password: 'secret' })).toBe(200);
  expect(await ask('auth/role/add', { name: 'root' })).toBe(200);
  expect(await ask('auth/user/grant', { user: 'root', role: 'root' })).toBe(200);
  expect(await ask('auth/enable', {})).toBe(200);
  await fill(open({ endpoints: strict.urls, tls }), 5);
  const unknown = open({ endpoints: strict.urls, tls: { ca: node.cert }, timeoutMs: 2_000 });
  await expect(unknown.range()).rejects.toThrow(/check tls.cert/);
  const other = open({ endpoints: strict.urls, tls: { ca: node.cert, cert: node.cert, key: node.key } });
  await expect(other.append(6, bytesOf('block'))).rejects.toMatchObject({ code: 'LogRefused' });
});

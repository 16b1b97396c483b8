import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { S3Client } from '@aws-sdk/client-s3';
import { openStore, type MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { metrics } from 'memoir/metrics';
import { claimedLog, restoreBackup, startBackup, updateBackup, type BackupOptions } from 'memoir/s3';
import { fileLogs } from 'memoir/stores';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { backUpNode } from '../../../../cli/starter/cluster/backup.js';
import { developmentConfig } from '../../../../cli/starter/config.js';
import { memoir, memoirIn } from '../../../../cli/test/support/memoir.js';
import { NODE_MARK } from '../../../../src/storage/file/files/file-names.js';
import { S3Store } from '../../../../src/storage/s3/s3-store.js';
import { freePorts } from '../../../support/databases/database-cluster.js';
import { FakeS3 } from '../../../support/databases/fake-s3.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople, people } from '../../../support/logs/backups.js';
import { testCluster } from '../../../support/state-machines/nodes.js';

const url = 's3://backups/shop';
let s3: FakeS3;
let dir: string;

beforeEach(async () => {
  s3 = await FakeS3.start();
  dir = testFolder();
  await add();
});

async function add(): Promise<void> {
  await using program = await openPeople(fileLog({ dir }));
  await program.add(1);
}

async function restoredIds(options = {}) {
  const copy = testFolder();
  await restoreBackup({ url, dir: copy, ...options });
  return idsIn(fileLog({ dir: copy }));
}

function clientOf(endpoint: string): S3Client {
  const credentials = { accessKeyId: 'own', secretAccessKey: 'secret' };
  return new S3Client({ endpoint, region: 'us-east-1', credentials });
}

function start(options: Partial<BackupOptions> = {}) {
  const errors: MemoirError[] = [];
  const backup = startBackup({ dir, url, everyMs: 20, onError: (error) => void errors.push(error), ...options });
  onTestFinished(() => backup.stop().catch(() => undefined));
  return { backup, errors };
}

it("backs up and restores with the user's client, and has a status and metrics", async () => {
  const client = clientOf(s3.endpoint);
  const destroy = vi.spyOn(client, 'destroy');
  s3.before = ({ headers }) => (headers.authorization!.includes('=own/') ? undefined : [403, 'AccessDenied']);
  await expect(restoredIds({ client })).rejects.toThrow('has no backup');
  expect(await restoredIds({ client, ifEmpty: true })).toEqual([]);
  const { backup } = start({ client });
  await add();
  await backup.stop();
  expect(backup.status()).toMatchObject({ state: 'stopped', head: 2 });
  expect(metrics({ shop: backup }).text()).toContain('memoir_backup_head{store="shop"} 2');
  expect([await restoredIds({ client }), await restoredIds({ client, at: 1 })]).toEqual([[1, 2], [1]]);
  expect(await restoreBackup({ url, dir, ifEmpty: true })).toBeUndefined();
  expect(destroy).not.toHaveBeenCalled();
});

it.each([{ url: 'backups' }, { dir: undefined }, { everyMs: -1 }, { retainMs: '1d' }, { client: {} }, { every: 1 }])(
  'refuses the option %j',
  (wrong) => {
    for (const create of [startBackup, claimedLog])
      expect(() => create({ dir, url, ...wrong } as never)).toThrow(expect.objectContaining({ code: 'OptionInvalid' }));
  },
);

it('hands the S3 claim to the next store on the same folder, even one with `sync: true`', async () => {
  const old = await openPeople(claimedLog({ dir, url }));
  const opening = openStore({ tables: { people }, log: claimedLog({ dir, url }), waitForLock: 60_000, sync: true });
  await old.add(1);
  await old.store.close();
  const next = await opening;
  next.transact((tx) => tx.people.insert({ id: 3, name: '' }));
  expect((await memoir('info', url)).out).toContain('claimed by process');
  await next.close();
  expect((await memoir('info', url)).out).toContain('closed cleanly by');
  expect([await restoredIds(), next.lineage]).toEqual([[1, 2, 3], old.store.lineage]);
});

it('lets `memoir lock` name the holder of a manual claim, and make the claim lapse', async () => {
  const storedMs = () => JSON.parse(String(gunzipSync(s3.objects.get('shop/head.json.gz')!))).claim.takeoverMs;
  const log = claimedLog({ dir, url, takeoverMs: Infinity, everyMs: 3_600_000 });
  const { store } = await openPeople(log);
  await log.flush();
  expect([(await memoir('lock', url)).out, storedMs()]).toEqual([expect.stringContaining('by process'), 2 ** 53 - 1]);
  expect([(await memoir('lock', url, '--take-over')).out, storedMs()]).toEqual([
    expect.stringContaining('next'),
    30_000,
  ]);
  await store.close();
  expect((await memoir('lock', url)).out).toBe(`${url} is free\n`);
});

it('backs up a node of the cluster starter under its id', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const node = await open('state');
  vi.stubEnv('BACKUP_URL', url);
  const config = { ...developmentConfig({}), id: 'n1', dir: root, members: {}, adminPort: 0 };
  expect(await backUpNode(config)).toBeUndefined();
  const backup = await backUpNode({ ...config, isDeployed: true });
  await node.run('add', { id: 'a', name: 'a' });
  const { head } = node.store;
  await node.close();
  await backup!.stop();
  expect(await restoreBackup({ url: `${url}/n1`, dir: testFolder() })).toMatchObject({ head });
});

describe('a running backup', () => {
  it('outlasts an outage during its last round, but only for lastRoundMs', async () => {
    s3.before = () => [503, 'ServiceUnavailable'];
    await expect(start({ lastRoundMs: 0 }).backup.stop()).rejects.toThrow('503');
    const { backup, errors } = start();
    const stopping = backup.stop();
    await expect.poll(() => backup.status().failures).toBeGreaterThan(1);
    s3.before = () => undefined;
    await stopping;
    expect([await restoredIds(), errors.length]).toEqual([[1], 1]);
  });

  it('reads renewed credentials from their file', async () => {
    const file = join(testFolder(), 'credentials');
    const renew = (key: string) => {
      writeFileSync(`${file}.new`, `[default]\naws_access_key_id=${key}\naws_secret_access_key=secret\n`);
      renameSync(`${file}.new`, file);
      s3.before = ({ headers }) => (headers.authorization!.includes(`=${key}/`) ? undefined : [400, 'ExpiredToken']);
    };
    renew('first');
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file).stubEnv('AWS_ACCESS_KEY_ID', undefined);
    const { backup } = start();
    await backup.flush();
    renew('second');
    await add();
    await expect.poll(() => backup.status()).toMatchObject({ state: 'running', head: 2 });
  });

  it.each([
    [404, 'NoSuchBucket'],
    [403, 'SignatureDoesNotMatch'],
    [400, 'ExpiredToken'],
  ] as const)('ends after %i %s', async (status, code) => {
    s3.before = () => [status, code];
    const ended = await memoir('backup', dir, url, '--every', '1', '--fail-fast');
    expect(ended).toMatchObject({ code: 1, err: expect.stringContaining(code) });
  });

  it('ends with a wrong key, but the command keeps retrying without --fail-fast', async () => {
    s3.before = () => [403, 'SignatureDoesNotMatch'];
    const { backup } = start();
    await expect(backup.flush()).rejects.toMatchObject({ reason: 'BucketUnusable' });
    expect(backup.status().state).toBe('failed');

    const stop = new AbortController();
    let requests = 0;
    s3.before = () => {
      if (++requests <= 5) return [403, 'SignatureDoesNotMatch'];
      stop.abort();
      return undefined;
    };
    const ended = await memoirIn({ signal: stop.signal }, 'backup', dir, url, '--every', '0.05');
    expect(ended).toMatchObject({ code: 0, err: expect.stringMatching(/SignatureDoesNotMatch.*Trying again/) });
    expect(await restoredIds()).toEqual([1]);
  });

  it('fails at its stop if its folder has never existed, but the command only warns', async () => {
    const { backup } = start({ store: 'mistyped' });
    await expect(backup.stop()).rejects.toThrow('does not exist');
    expect(backup.status().state).toBe('failed');
    await start({ dir: testFolder() }).backup.stop();
    const ended = await memoirIn({ signal: AbortSignal.abort() }, 'backup', join(dir, 'mistyped'), url, '--every', '1');
    expect(ended).toMatchObject({ code: 0, err: expect.stringContaining('no data yet') });
  });

  it('ends without a region', async () => {
    vi.stubEnv('AWS_REGION', undefined);
    expect((await memoir('backup', dir, url, '--every', '1', '--fail-fast')).err).toContain('Region is missing');
  });

  it('fails once `fileLogs` uses its folder as the root of many stores', async () => {
    const root = testFolder();
    const { backup } = start({ dir: root });
    await backup.flush();
    await (await fileLogs({ dir: root }).open()).close();
    await expect.poll(() => backup.status().state).toBe('failed');
    await expect(backup.stop()).rejects.toThrow('many stores');
    await expect(restoreBackup({ url, dir: root, ifEmpty: true })).rejects.toThrow('many stores');
    await expect(openPeople(claimedLog({ url, dir: root }))).rejects.toThrow('many stores');
    await expect(fileLog({ dir: root }).backup(testFolder())).rejects.toThrow('many stores');
  });

  it.each(['S3', 'a folder'])('in %s waits for a node that has not caught up', async (kind) => {
    const { open, root } = testCluster({ hasFolders: true });
    const folder = join(root, 'n1');
    const node = await open('n1');
    await node.run('add', { id: 'a', name: 'a' });
    await node.close();
    const joining = testFolder();
    await (await fileLog({ dir: joining }).open()).close();
    writeFileSync(join(joining, NODE_MARK), '');
    const stop = new AbortController();
    const lines: string[] = [];
    const record = (line: string) => void lines.push(line);
    const session = { signal: stop.signal, onWrite: record, onWarn: record };
    const running = memoirIn(session, 'backup', folder, kind === 'S3' ? url : testFolder(), '--every', '0.05');
    await expect.poll(() => lines.at(-1)).toContain(' new');
    renameSync(folder, join(root, 'caught-up'));
    renameSync(joining, folder);
    await expect.poll(() => lines.at(-1)).toMatch(/has not reached batch.*Trying again/);
    renameSync(folder, joining);
    renameSync(join(root, 'caught-up'), folder);
    await expect.poll(() => lines.at(-1)).toContain('0 new');
    stop.abort();
    expect((await running).code).toBe(0);
  });
});

describe('a write of the head', () => {
  const HEAD = 'shop/head.json.gz';

  /** Refuses the next writes of the head, one with each answer. */
  function refuseWrites(...answers: ReturnType<FakeS3['before']>[]): void {
    s3.before = ({ method }, key) => (method === 'PUT' && key === HEAD ? answers.shift() : undefined);
  }

  it('that gets 409 while its first attempt is under way still makes a handover', async () => {
    const old = await openPeople(claimedLog({ dir, url }));
    await old.store.close();
    const released = s3.objects.get(HEAD)!;
    let taken: Buffer | undefined;
    // The write appears when the head is written again, or after two reads have shown the old one.
    s3.afterWrite = (key) => {
      if (key !== HEAD) return undefined;
      taken = s3.objects.get(HEAD)!;
      s3.objects.set(HEAD, released);
      s3.afterWrite = () => undefined;
      let reads = 0;
      s3.before = ({ method }, requested) => {
        if (requested !== HEAD || (method === 'GET' && ++reads <= 2)) return undefined;
        s3.objects.set(HEAD, taken!);
        s3.before = () => undefined;
        return undefined;
      };
      return [409, 'ConditionalRequestConflict'];
    };
    const log = claimedLog({ dir: testFolder(), url });
    await using next = await openPeople(log);
    expect([taken, log.origin(), next.store.lineage]).toEqual([expect.any(Buffer), 'handover', old.store.lineage]);
  });

  it('that keeps getting 409 has an unknown outcome', async () => {
    refuseWrites(...Array.from({ length: 3 }, () => [409, 'ConditionalRequestConflict'] as const));
    await expect(updateBackup({ dir, url })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  });

  it("is refused only if all of the client's own attempts were rejected", async () => {
    vi.stubEnv('AWS_MAX_ATTEMPTS', '2');
    refuseWrites([403, 'AccessDenied']);
    await expect(updateBackup({ dir, url })).rejects.toMatchObject({ code: 'LogRefused' });
    refuseWrites([500, 'InternalError'], [403, 'AccessDenied']);
    await expect(updateBackup({ dir, url })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  });

  it('is refused if no connection can be made', async () => {
    const [port] = await freePorts(1);
    const store = new S3Store(url, { client: clientOf(`http://127.0.0.1:${port}`) });
    await expect(store.putIf('key', new Uint8Array(), undefined)).rejects.toMatchObject({ code: 'LogRefused' });
  });

  it('has an unknown outcome if its retry fails the condition, and the head cannot be read', async () => {
    vi.stubEnv('AWS_MAX_ATTEMPTS', '2');
    s3.afterWrite = (key) => {
      if (key !== HEAD) return undefined;
      s3.before = ({ method }) => (method === 'GET' ? [403, 'AccessDenied'] : undefined);
      return [500, 'InternalError'];
    };
    await expect(updateBackup({ dir, url })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    expect(s3.objects.has(HEAD)).toBe(true);
  });
});

describe('a server', () => {
  it('that refuses a quoted ETag gets an unquoted ETag', async () => {
    s3.before = ({ headers }) => (headers['if-match']?.includes('"') ? [412, 'PreconditionFailed'] : undefined);
    await updateBackup({ dir, url });
    await add();
    await updateBackup({ dir, url });
    expect(await restoredIds()).toEqual([1, 2]);
  });

  it('that allows one write a second to a key gets a pause', async () => {
    const writtenAt = new Map<string, number>();
    s3.before = ({ method }, key) => {
      if (method !== 'PUT') return undefined;
      if (performance.now() - (writtenAt.get(key) ?? -Infinity) < 1000) return [429, 'TooManyRequests'];
      return void writtenAt.set(key, performance.now());
    };
    expect(await updateBackup({ dir, url })).toMatchObject({ head: 1 });
  });

  it.each<[string, FakeS3['before']]>([
    ['ignores If-Match', ({ headers }) => void delete headers['if-match']],
    ['ignores If-None-Match', ({ headers }) => void delete headers['if-none-match']],
    ['refuses If-Match', ({ headers }) => ('if-match' in headers ? [412, 'PreconditionFailed'] : undefined)],
    ['has no conditional writes', ({ headers }) => ('if-match' in headers ? [501, 'NotImplemented'] : undefined)],
  ])('that %s is refused at the start', async (fault, before) => {
    s3.before = before;
    await expect(updateBackup({ dir, url })).rejects.toThrow(fault);
    await expect(openPeople(claimedLog({ dir, url }))).rejects.toThrow(fault);
    expect(s3.objects.has('shop/head.json.gz')).toBe(false);
  });

  it.each(['v1', 'null'])('with the version id %s causes a warning if it keeps erased values', async (id) => {
    s3.headers['x-amz-version-id'] = id;
    expect((await memoir('backup', dir, url)).err.includes('NoncurrentVersionExpiration')).toBe(id !== 'null');
  });

  it.each([undefined, 'false'])('gets its style of address from MEMOIR_S3_PATH_STYLE=%s', async (value) => {
    vi.stubEnv('MEMOIR_S3_PATH_STYLE', value);
    // With an IP address as the endpoint, both styles give the same request.
    using send = vi.spyOn(S3Client.prototype, 'send');
    await updateBackup({ dir, url });
    expect((send.mock.contexts[0] as S3Client).config.forcePathStyle).toBe(value === undefined);
  });
});

import { createServer as createHttp1Server } from 'node:http';
import { createServer as createTcpServer, type AddressInfo } from 'node:net';
import { inspect } from 'node:util';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { AUTHENTICATE, RANGE, TRANSACTION, WATCH } from '../../../../src/storage/etcd/etcd-api.js';
import { EtcdBlockStore, type EtcdOptions } from '../../../../src/storage/etcd/etcd-block-store.js';
import { platform } from '../../../../src/platform/platform.js';
import { blocksOf, bytesOf } from '../../../support/logs/block-store-contract.js';
import { block, empty, node } from '../../../support/databases/fake-etcd.js';

/** Makes the time limit of a call pass during its first attempt, which itself can take as long as it needs. */
function allowOneAttempt(): void {
  let reads = 0;
  // The call reads the time when it begins, and before and after each attempt.
  const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => (++reads <= 2 ? 0 : 1e6));
  onTestFinished(() => elapsed.mockRestore());
}

/** Lets time pass only between two attempts, and when a node advances it. An answer then cannot come too late. */
function stopTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const wait = vi.spyOn(platform, 'wait').mockImplementation(async (ms) => {
    await vi.advanceTimersByTimeAsync(ms);
  });
  onTestFinished(() => {
    wait.mockRestore();
    vi.useRealTimers();
  });
}

function open(endpoints: readonly string[], options: Partial<EtcdOptions> = {}): EtcdBlockStore {
  const store = new EtcdBlockStore({ name: 'log', endpoints, ...options });
  onTestFinished(() => store.close());
  return store;
}

describe('a block store in etcd', () => {
  const full = { code: 8, message: 'etcdserver: mvcc: database space exceeded' };

  it('returns a block that an earlier append has stored, even if the database is full', async () => {
    const url = await node([TRANSACTION, [full]], [RANGE, [[block(3, 'stored')], empty]]);
    expect(await open([url]).append(3, bytesOf('block'))).toEqual(bytesOf('stored'));
    await expect(open([url]).append(3, bytesOf('block'))).rejects.toMatchObject({ code: 'LogRefused' });
  });

  it('reports an unknown outcome if the database is full, and the block cannot be read', async () => {
    const url = await node([TRANSACTION, [full]], [RANGE, [{ code: 15, message: 'etcdserver: corrupt cluster' }]]);
    await expect(open([url]).append(3, bytesOf('block'))).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  });

  it('does not claim to know the outcome of an append without an answer', async () => {
    const store = open([await node([TRANSACTION, ['silence']])], { timeoutMs: 100 });
    await expect(store.append(1, bytesOf('block'))).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    const closed = open([await node([TRANSACTION, [() => void closed.close()]])]);
    const appending = closed.append(1, bytesOf('block'));
    await expect(appending).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await expect(closed.range()).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('asks the next node when one fails', async () => {
    const broken = await node([RANGE, [{ code: 14, message: 'etcdserver: no leader' }]]);
    const unused = 'http://127.0.0.1:1';
    const store = open([broken, unused, await node([RANGE, [[block(5, 'block')]]])]);
    for (let i = 0; i < 3; i++) expect(await store.range()).toEqual({ first: 5, last: 5 });
  });

  /** Each store begins with a random node. */
  const several = async (endpoints: readonly string[], use: (store: EtcdBlockStore) => Promise<void>) => {
    await Promise.all(Array.from({ length: 10 }, () => use(open(endpoints, { timeoutMs: 2_000 }))));
  };

  it('asks the next node when one is down, also within a short time limit', async () => {
    const endpoints = ['http://127.0.0.1:1', await node([RANGE, [empty]])];
    await several(endpoints, async (store) => expect(await store.get('name')).toBe(undefined));
  });

  it('asks the next node when one is silent, also within a short time limit', async () => {
    const silence = vi.fn(() => void vi.advanceTimersToNextTimer());
    const endpoints = [await node([RANGE, [silence]]), await node([RANGE, [empty]])];
    stopTime();
    const random = vi.spyOn(Math, 'random').mockReturnValue(0); // the store begins with the first node
    onTestFinished(() => random.mockRestore());
    expect(await open(endpoints, { timeoutMs: 2_000 }).get('name')).toBe(undefined);
    expect(silence).toHaveBeenCalledOnce();
  });

  it('asks the next node when several calls fail at the same time', async () => {
    const endpoints = [await node([RANGE, [{ code: 14, message: 'no leader' }]]), await node([RANGE, [empty]])];
    await several(endpoints, async (store) => {
      expect(await Promise.all([store.get('a'), store.get('b')])).toEqual([undefined, undefined]);
    });
  });

  it('uses a new connection when a call fails', async () => {
    const url = await node([RANGE, ['refusals', empty]]);
    const store = open([url], { timeoutMs: 5_000 });
    expect(await store.range()).toEqual({ first: 1, last: 0 });
  });

  it('signs in again when several calls have used an expired token', async () => {
    const expired = { code: 16, message: 'etcdserver: invalid auth token' };
    const url = await node(
      [AUTHENTICATE, [[{ token: bytesOf('token') }]]],
      [RANGE, [empty, expired, expired, expired, empty]],
    );
    const store = open([url], { username: 'app', password: 'secret' });
    await store.get('name');
    await Promise.all(['a', 'b', 'c'].map((name) => store.get(name)));
  });

  it('can have a user before authentication is enabled', async () => {
    const disabled = { code: 9, message: 'etcdserver: authentication is not enabled' };
    const url = await node(
      [AUTHENTICATE, [disabled, [{ token: bytesOf('token') }]]],
      [RANGE, [empty, { code: 3, message: 'etcdserver: user name is empty' }, empty]],
    );
    const store = open([url], { username: 'app', password: 'secret' });
    for (let i = 0; i < 2; i++) expect(await store.get('name')).toBe(undefined);
  });

  it('says why a node was not available, even if the last attempt had no answer', async () => {
    const silence = () => void vi.advanceTimersByTime(1_000);
    const url = await node([RANGE, [{ code: 14, message: 'etcdserver: no leader' }, silence]]);
    stopTime();
    const refusal = { code: 'LogRefused', message: expect.stringContaining('no leader') };
    await expect(open([url], { timeoutMs: 1_000 }).range()).rejects.toMatchObject(refusal);
  });

  it('shows the message of a refusal, even if its encoding is invalid', async () => {
    const url = await node([RANGE, [{ code: 3, message: '100% wrong', isRaw: true }]]);
    await expect(open([url]).range()).rejects.toMatchObject({ message: expect.stringContaining('100% wrong') });
  });

  it.each([
    ['HTTP/1', createHttp1Server((_, answer) => void answer.end()), /not HTTP\/2/],
    ['nothing', createTcpServer((socket) => void socket.end()), /connection was closed/],
  ])('says what is wrong with a server that speaks %s', async (_, server, message) => {
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const refused = { code: 'LogRefused', message: expect.stringMatching(message) };
    allowOneAttempt();
    await expect(open([url]).range()).rejects.toMatchObject(refused);
  });

  it('knows that a block was not stored if there was no connection', async () => {
    const server = createTcpServer((socket) => void socket.on('error', () => undefined).end('no TLS'));
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const store = open([`https://127.0.0.1:${(server.address() as AddressInfo).port}`]);
    allowOneAttempt();
    await expect(store.append(1, bytesOf('block'))).rejects.toMatchObject({
      code: 'LogRefused',
      message: expect.stringContaining('does not use TLS'),
    });
  });

  it('reads on when etcd cancels a watch', async () => {
    const url = await node(
      [RANGE, [empty, [block(1, 'first')], empty]],
      [WATCH, [[{}, { canceled: true }], 'silence']],
    );
    expect(await blocksOf(open([url]).follow(1, new AbortController().signal), 1)).toEqual(['first']);
  });

  it('does not show passwords in errors', async () => {
    const url = await node([AUTHENTICATE, [{ code: 14, message: 'no leader' }]]);
    const store = open([url], { username: 'app', password: 'secret' });
    allowOneAttempt();
    const error: unknown = await store.range().catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'LogRefused', message: expect.stringContaining('no leader') });
    expect(inspect(error, { depth: null })).not.toContain('secret');
  });

  it.each([
    [{ name: 'a b' }, 'name'],
    [{ endpoints: [] }, 'endpoints'],
    [{ endpoints: ['http://ok', 'ftp://app:secret@host'] }, 'endpoints.1'],
    [{ endpoints: ['10.0.0.1:2379'] }, 'endpoints.0'],
    [{ endpoints: ['http://proxy/etcd'] }, 'endpoints.0'],
    [{ tls: { cert: 'no PEM', key: 'secret' } }, 'tls'],
    [{ timeoutMs: Number.NaN }, 'timeoutMs'],
    [{ revisionsKeptMs: -1 }, 'revisionsKeptMs'],
    [{ user: 'app' }, undefined],
  ])('refuses the options %o', (options, path) => {
    const create = (): unknown => new EtcdBlockStore({ name: 'log', endpoints: ['http://ok'], ...options });
    expect(create).toThrow(expect.objectContaining({ code: 'OptionInvalid', ...(path !== undefined && { path }) }));
    expect(create).not.toThrow(/secret/);
  });
});

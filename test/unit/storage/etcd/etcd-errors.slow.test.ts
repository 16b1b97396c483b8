/** Answers that the etcd of Debian does not give, with the codes and texts of api/v3rpc/rpctypes/error.go in etcd. */
import { describe, expect, it } from 'vitest';

import {
  AUTHENTICATE,
  COMPACT,
  DELETE_RANGE,
  PUT,
  RANGE,
  TRANSACTION,
  WATCH,
} from '../../../../src/storage/etcd/etcd-api.js';
import { EtcdBlockStore, type EtcdOptions } from '../../../../src/storage/etcd/etcd-block-store.js';
import { blocksOf, bytesOf } from '../../../support/logs/block-store-contract.js';
import { observed, refused } from '../../../support/logs/block-warnings.js';
import { empty, header, node } from '../../../support/databases/fake-etcd.js';

const succeeded = [{ header, succeeded: 1 }];
const denied = { code: 7, message: 'etcdserver: permission denied' };

function open(endpoints: readonly string[], options: Partial<EtcdOptions> = {}) {
  return observed(new EtcdBlockStore({ name: 'log', endpoints, ...options }));
}

it('repeats a request without a token if the node has yet to apply a change of users', async () => {
  const old = { code: 3, message: 'etcdserver: revision of auth store is old' };
  const endpoints = [await node([TRANSACTION, [old, succeeded]])];
  expect(await open(endpoints).store.append(1, bytesOf('block'))).toBe(undefined);
});

describe.each([9, 14])('a learner that answers with status %i', (code) => {
  const learner = { code, message: 'etcdserver: rpc not supported for learner' };

  it('is passed over', async () => {
    const endpoints = [await node([TRANSACTION, [learner, learner, succeeded]])];
    expect(await open(endpoints).store.append(1, bytesOf('block'))).toBe(undefined);
  });

  it('is named if there is no other node, and has not stored the block', async () => {
    const { store } = open([await node([TRANSACTION, [learner]])], { timeoutMs: 300 });
    // A busy machine may leave an attempt without an answer.
    await expect
      .poll(() => store.append(1, bytesOf('block')).catch((error) => error))
      .toMatchObject(refused(/learner/));
  });
});

describe('the user is told', () => {
  it.each([
    [denied, /not compacted: permission denied.*role root.*--auto-compaction-retention/],
    [{ code: 12, message: 'unknown method Compact' }, /not compacted.*unknown method/],
  ])('once that a compaction is refused with %o', async (refusal, message) => {
    const key = bytesOf('log:compaction:0000000000000001');
    const url = await node(
      [RANGE, [[{ header, kvs: [{ key, mod_revision: 7 }] }]]],
      [TRANSACTION, [succeeded]],
      [PUT, [empty]],
      [DELETE_RANGE, [empty]],
      [COMPACT, [refusal]],
    );
    const { store, warnings } = open([url], { revisionsKeptMs: 0 });
    await store.put('name', bytesOf('value'));
    await expect.poll(() => warnings).toHaveLength(1);
    await store.close();
    expect(warnings).toEqual([expect.stringMatching(message)]);
  });

  it.each([
    [[{ canceled: 1, cancel_reason: bytesOf(denied.message) }], /refuses to watch.*permission denied/],
    [{ code: 12, message: 'unknown service Watch' }, /refuses to watch.*unknown service/],
  ])('that watches are refused, case %#', async (refusal, message) => {
    const { store, warnings } = open([await node([RANGE, [empty]], [WATCH, [refusal]])]);
    const following = blocksOf(store.follow(1, new AbortController().signal));
    await expect.poll(() => warnings).toEqual([expect.stringMatching(message)]);
    await store.close();
    await following;
  });

  it('why following the log returns no blocks', async () => {
    const url = await node([RANGE, [{ code: 14, message: 'etcdserver: no leader' }]]);
    const { store, warnings } = open([url], { timeoutMs: 1_000 });
    const following = blocksOf(store.follow(1, new AbortController().signal));
    await expect.poll(() => warnings).toEqual([expect.stringContaining('no leader')]);
    await store.close();
    await following;
  });

  it('that the cluster is corrupt', async () => {
    const { store } = open([await node([TRANSACTION, [{ code: 15, message: 'etcdserver: corrupt cluster' }]])]);
    await expect(store.append(1, bytesOf('block'))).rejects.toMatchObject(refused(/corrupt.*alarm/));
  });

  it('that a block was not stored if it could not sign in', async () => {
    const url = await node([AUTHENTICATE, ['silence']]);
    const { store } = open([url], { username: 'app', password: 'secret', timeoutMs: 100 });
    await expect(store.append(1, bytesOf('block'))).rejects.toMatchObject({ code: 'LogRefused' });
  });

  it('that a removal was refused', async () => {
    const { store } = open([await node([PUT, [denied]], [RANGE, [empty]], [TRANSACTION, [succeeded]])]);
    await expect(store.delete('name')).rejects.toMatchObject(refused(/permission denied/));
  });
});

import { expect, it, onTestFinished } from 'vitest';

import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { blocksOf, bytesOf, fill, filled } from '../logs/block-store-contract.js';
import type { DatabaseCluster } from './database-cluster.js';
import { LossyProxy } from './lossy-proxy.js';

/** A way to open a store through a proxy, and how its protocol writes a block. */
export interface ProxiedDatabase {
  cluster(): Pick<DatabaseCluster, 'urls'>;
  open(log: string, proxy: LossyProxy): Promise<BlockStore>;
  encode(block: string): string;
}

/** Tests that an append whose connection is lost finds out what has become of its block. */
export function lostConnections({ cluster, open, encode }: ProxiedDatabase): void {
  const connect = async (log: string): Promise<{ proxy: LossyProxy; store: BlockStore }> => {
    const proxy = await LossyProxy.start(cluster().urls[0]!);
    const store = await open(log, proxy);
    onTestFinished(async () => {
      await store.close();
      await proxy.stop();
    });
    return { proxy, store };
  };

  it('stores a block once when the answer to its append is lost', async () => {
    const { proxy, store } = await connect('lost-answer');
    await fill(store, 2);
    const lost = proxy.lose(encode('block 3'), true);
    await fill(store, 3, 3);
    await lost;
    await fill(store, 4, 4);
    expect(await blocksOf(store.read(1, 4))).toEqual(filled(1, 4));
  });

  it('reports an unknown outcome if the answer is lost, and the block is removed before the next attempt', async () => {
    const { proxy, store } = await connect('lost-and-removed');
    const { store: other } = await connect('lost-and-removed');
    await fill(store, 2);
    const comeBack = proxy.goDownAfter(encode('block 3'));
    const outcome = store.append(3, bytesOf('block 3')).catch((error: unknown) => error);
    await expect.poll(() => other.range()).toEqual({ first: 1, last: 3 });
    await fill(other, 4, 4);
    await other.truncate(4);
    comeBack();
    expect(await outcome).toMatchObject({ code: 'OutcomeUnknown', cause: { code: 'OffsetCompacted' } });
  });

  it('returns the block of another process that was stored while the append was lost', async () => {
    const { proxy, store } = await connect('lost-request');
    const { store: other } = await connect('lost-request');
    await fill(store, 2);
    const lost = proxy.lose(encode('too late'), false);
    const appending = store.append(3, bytesOf('too late'));
    await fill(other, 3, 3);
    await lost;
    expect(await appending).toEqual(bytesOf('block 3'));
    expect(await store.range()).toEqual({ first: 1, last: 3 });
  });
}

import { describe, expect, it } from 'vitest';

import { ANY_PROCESS } from '../../../../src/storage/blocks/block.js';
import { LogMoved } from '../../../../src/log/stored/log-moved.js';
import { PARTS } from '../../../../src/storage/blocks/large-values.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import type { LogStart } from '../../../../src/log/byte-log.js';
import { MemoirError } from '../../../../src/platform/errors.js';
import { collect } from '../../../support/async/async-iterables.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const SNAPSHOT = Uint8Array.of(1, 2, 3);

function start(): LogStart {
  async function* snapshot(): AsyncGenerator<Uint8Array> {
    yield await Promise.resolve(SNAPSHOT);
  }
  return { lineage: 'restored', offset: 7, snapshot: snapshot() };
}

async function open() {
  const store = new BlockMedium().openErasable();
  const plan = sharedLog(() => Promise.resolve(store), { name: 'test', writers: 'many' });
  const log = await plan.join();
  await log.claim(ANY_PROCESS);
  const storedBodies = async () => (await collect((await log.latest()).read(1))).map(({ body }) => body);
  return { store, plan, log, storedBodies };
}

describe('a restore of a shared log', () => {
  it('does not replace what another process has appended to a log that seemed empty', async () => {
    const { plan, log, storedBodies } = await open();
    const other = await plan.join();
    await other.append(bodiesAfter(0, 2), schemaOf('a'));
    await expect(log.begin(start())).rejects.toBeInstanceOf(LogMoved);
    expect(await storedBodies()).toEqual(bodiesAfter(0, 2));
  });

  it('is not reported as refused if only the removal of the old blocks fails', async () => {
    const { store, log } = await open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    store.truncate = () => Promise.reject(new MemoirError('LogRefused', 'connection lost'));
    await expect(log.begin(start())).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    const { lineage, head } = await log.latest();
    expect([lineage, head]).toEqual(['restored', 7]);
  });
});

describe('an erasure in a shared log', () => {
  it('changes nothing if its staged blocks were removed as abandoned', async () => {
    const { store, log, storedBodies } = await open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    const used = await store.list(PARTS);
    const rewrite = await log.rewrite!({
      entry: ({ offset }) => bodiesAfter(offset - 1, 1, 'erased')[0],
      snapshot: (bytes) => Promise.resolve(bytes),
    });
    for (const name of await store.list(PARTS)) if (!used.includes(name)) await store.delete(name);
    await expect(rewrite.commit(bodiesAfter(2, 1)[0]!, schemaOf('a'))).rejects.toThrow('its new blocks were removed');
    expect(await storedBodies()).toEqual(bodiesAfter(0, 2));
  });
});

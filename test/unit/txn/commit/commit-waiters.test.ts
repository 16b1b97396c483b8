/** A large group of durable batches resolves its callers over several turns of the event loop. */
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { MemoirError, openStore, table } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { gate } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const tables = { notes: table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' }) };
const text = 'x'.repeat(10_000);
const ALL = Array.from({ length: 40 }, (_, id) => id);

const openSingle = (medium = new MemoryMedium()) => openStore({ tables, log: medium.plan(), onError: () => undefined });
type Store = Awaited<ReturnType<typeof openSingle>>;
const insert = (store: Pick<Store, 'transact'>, id: number) => store.transact((tx) => tx.notes.insert({ id, text }));

/** Commits one large group. Resolves when its first callers are resolved, and others still wait. */
async function startGroup(store: Pick<Store, 'transact'>) {
  const resolved: number[] = [];
  const calls = ALL.map((id) => insert(store, id).then(() => resolved.push(id)));
  await calls[0];
  expect(resolved.length).toBeLessThan(ALL.length / 4);
  return { resolved, all: Promise.all(calls) };
}

async function openShared(blocks = new BlockMedium().open()) {
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', writers: 'many', timeoutMs: 1000 });
  const store = await openStore({ tables, retain: 'all', log });
  onTestFinished(() => store.close());
  return store;
}

/** Holds back the later turns, in which the remaining callers would be resolved. */
function holdLaterTurns(): () => void {
  const { passed, open } = gate();
  const pause = vi.spyOn(platform, 'pause').mockImplementationOnce(() => passed);
  onTestFinished(() => pause.mockRestore());
  return open;
}

describe('the callers of a large group', () => {
  it.each([false, true])('are resolved in order, before later calls, with fake timers: %s', async (isFake) => {
    await using store = await openSingle();
    if (isFake) vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { resolved } = await startGroup(store);
    await Promise.all([
      store.transact(() => undefined).then(() => resolved.push(40)),
      insert(store, 41).then(() => resolved.push(41)),
    ]);
    expect(resolved).toEqual([...ALL, 40, 41]);
  });

  it.each(['refused', 'lost'] as const)('are resolved if the next append is %s', async (fault) => {
    const medium = new MemoryMedium();
    await using store = await openSingle(medium);
    const release = holdLaterTurns();
    const { resolved } = await startGroup(store);
    medium.fault = fault;
    await expect(insert(store, 40)).rejects.toThrow(MemoirError);
    expect(resolved).toEqual(ALL);
    release();
  });

  it('are resolved if the store is restored', async () => {
    await using store = await openSingle();
    const snapshot = await store.snapshot().toBytes();
    const release = holdLaterTurns();
    const { resolved } = await startGroup(store);
    await store.restore(snapshot);
    expect(resolved).toEqual(ALL);
    release();
  });

  it('are resolved before the store has closed', async () => {
    const store = await openSingle();
    const { resolved } = await startGroup(store);
    await store.close();
    expect(resolved).toEqual(ALL);
  });

  it('are resolved, and do not run again, if another process appends', async () => {
    const medium = new BlockMedium();
    const store = await openShared(medium.open());
    const other = await openShared(medium.open());
    const release = holdLaterTurns();
    const { resolved, all } = await startGroup(store);
    await insert(other, 40);
    await all;
    expect([resolved, store.head]).toEqual([ALL, 41]);
    release();
  });

  it('are resolved if the next append times out', async () => {
    const blocks = new BlockMedium().open();
    const store = await openShared(blocks);
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const release = holdLaterTurns();
    const { resolved } = await startGroup(store);
    const append = blocks.append.bind(blocks);
    const answer = gate();
    blocks.append = (...block) => answer.passed.then(() => append(...block));
    const late = expect(insert(store, 40)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await vi.advanceTimersByTimeAsync(2000);
    await late;
    expect(resolved).toEqual(ALL);
    release();
    answer.open();
  });
});

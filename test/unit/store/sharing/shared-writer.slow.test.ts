/** Transactions and `close` do not hang when the database fails or stops answering. */
import * as t from 'io-ts';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { MemoirError, openStore, table } from '../../../../src/entries/index.js';
import type { BlockStore } from '../../../../src/storage/blocks/block-store.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../../src/platform/platform.js';
import { events, gate, mailsTo } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const TIMEOUT_MS = 10_000;

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const errors: unknown[] = [];

beforeEach(() => void vi.useFakeTimers());
afterEach(async () => {
  // Work that waits for an idle event loop has a timer without a delay, which keeps no process alive.
  await vi.advanceTimersByTimeAsync(10);
  const timers = vi.getTimerCount();
  vi.useRealTimers();
  expect([errors.splice(0), timers]).toEqual([[], 0]);
});

function open(blocks: BlockStore, effects: readonly ReturnType<typeof mailsTo>[] = []) {
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', writers: 'many', timeoutMs: TIMEOUT_MS });
  const required = { retain: 'all', ...(effects.length > 0 && { environment: 'test' }) } as const;
  return openStore({ tables, events, effects, log, ...required, onError: (error) => void errors.push(error) });
}

type Store = Awaited<ReturnType<typeof open>>;
const insert = (store: Store, id: string) => store.transact((tx) => tx.notes.insert({ id }));
const idsIn = (store: Store) => Array.from(store.now().notes.scan(), ({ id }) => id);

/** Advances the clock until a promise settles, by at most `ms`. Returns `resolved`, `pending` or the error's code. */
async function outcomeOf(promise: Promise<unknown>, ms = TIMEOUT_MS / 4): Promise<string> {
  const found = { outcome: 'pending' };
  promise.then(
    () => (found.outcome = 'resolved'),
    (error: MemoirError) => (found.outcome = error.code),
  );
  for (let left = ms; left > 0 && found.outcome === 'pending'; left -= 500) {
    await platform.pause();
    await vi.advanceTimersByTimeAsync(500);
  }
  return found.outcome;
}

/** Makes the next append reject with an error that the log does not retry. */
function failNextAppend(blocks: BlockStore, isStored: boolean): void {
  const append = blocks.append.bind(blocks);
  vi.spyOn(blocks, 'append').mockImplementationOnce(async (...block) => {
    if (isStored) await append(...block);
    throw new TypeError('the socket is gone');
  });
}

/** A connection whose `follow` holds its blocks back until the gate opens. */
function deaf(blocks: BlockStore, hearing: ReturnType<typeof gate>): BlockStore {
  const follow = blocks.follow.bind(blocks);
  blocks.follow = async function* (from, signal) {
    await Promise.race([hearing.passed, new Promise((resolve) => signal.addEventListener('abort', resolve))]);
    yield* follow(from, signal);
  };
  return blocks;
}

describe('after an append with an unexpected error', () => {
  it.each([
    ['is not in the log', false, ['b']],
    ['is in the log', true, ['a', 'b']],
  ])('the store goes on if the block %s', async (_, isStored, ids) => {
    const blocks = new BlockMedium().open();
    const store = await open(blocks);
    failNextAppend(blocks, isStored);
    expect(await outcomeOf(insert(store, 'a'))).toBe('OutcomeUnknown');
    expect(await outcomeOf(insert(store, 'b'))).toBe('resolved');
    expect(idsIn(store)).toEqual(ids);
    expect(await outcomeOf(store.close())).toBe('resolved');
  });

  it('the error is retryable with the id of the caller, but not with a generated one', async () => {
    const blocks = new BlockMedium().open();
    const store = await open(blocks);
    const add = (id: string, options = {}) => store.transact((tx) => tx.notes.insert({ id }), options);
    failNextAppend(blocks, true);
    const generated = { code: 'OutcomeUnknown', id: expect.any(String), isRetryable: false };
    await expect(add('a')).rejects.toMatchObject(generated);
    await store.sync();
    failNextAppend(blocks, true);
    await expect(add('b', { id: 'b' })).rejects.toMatchObject({ code: 'OutcomeUnknown', isRetryable: true });
    expect(await add('b', { id: 'b' })).toMatchObject({ repeated: true });
    expect(await outcomeOf(store.close())).toBe('resolved');
  });

  it('close still resolves in a process that runs effects', async () => {
    const blocks = new BlockMedium().open();
    const store = await open(blocks, [mailsTo(() => undefined)]);
    await store.transact((tx) => tx.emit('Opened', { id: 'a' }));
    await store.effects.idle();
    failNextAppend(blocks, false);
    expect(await outcomeOf(insert(store, 'a'))).toBe('OutcomeUnknown');
    expect(await outcomeOf(store.close())).toBe('resolved');
  });

  it('the store follows a restore that is in the log', async () => {
    const blocks = new BlockMedium().open();
    const store = await open(blocks);
    await insert(store, 'a');
    const snapshot = await store.snapshot().toBytes();
    await insert(store, 'b');
    failNextAppend(blocks, true);
    await expect(store.restore(snapshot)).rejects.toThrow('the socket is gone');
    expect(await outcomeOf(store.sync())).toBe('resolved');
    await insert(store, 'c');
    expect(idsIn(store)).toEqual(['a', 'c']);
    await store.close();
  });
});

it('follows a restore after which the old blocks could not be removed', async () => {
  const medium = new BlockMedium();
  const blocks = medium.open();
  const store = await open(blocks);
  await insert(store, 'a');
  const snapshot = await store.snapshot().toBytes();
  await insert(store, 'b');
  vi.spyOn(blocks, 'truncate').mockRejectedValueOnce(new MemoirError('LogRefused', 'no answer'));
  expect(await outcomeOf(store.restore(snapshot))).toBe('OutcomeUnknown');
  expect(await outcomeOf(store.sync())).toBe('resolved');
  await insert(store, 'c');
  const other = await open(medium.open());
  expect([idsIn(store), idsIn(other)]).toEqual([
    ['a', 'c'],
    ['a', 'c'],
  ]);
  await Promise.all([store.close(), other.close()]);
});

describe('if the block that won an append conflict cannot be read', () => {
  async function openBehind() {
    const medium = new BlockMedium();
    const other = await open(medium.open());
    const hearing = gate();
    const store = await open(deaf(medium.open(), hearing));
    await insert(other, 'a');
    await other.close();
    return { store, hearing };
  }

  it('transactions reject after timeoutMs, and succeed once it is there', async () => {
    const { store, hearing } = await openBehind();
    const first = insert(store, 'b');
    expect(await outcomeOf(first)).toBe('pending');
    const second = outcomeOf(insert(store, 'c'), TIMEOUT_MS);
    expect([await second, await outcomeOf(first)]).toEqual(['LogRefused', 'LogRefused']);
    hearing.open();
    expect(await outcomeOf(insert(store, 'd'))).toBe('resolved');
    expect(idsIn(store)).toEqual(['a', 'd']);
    await store.close();
  });

  it('close resolves once the pending transactions have timed out', async () => {
    const { store } = await openBehind();
    const outcomes = [insert(store, 'b'), store.close()].map((promise) => outcomeOf(promise, 2 * TIMEOUT_MS));
    expect(await Promise.all(outcomes)).toEqual(['LogRefused', 'resolved']);
  });
});

it('refuses transactions at once after the connection was closed', async () => {
  const blocks = new BlockMedium().open();
  const store = await open(blocks);
  await blocks.close();
  await platform.pause();
  for (const id of ['a', 'b']) expect(await outcomeOf(insert(store, id))).toBe('LogRefused');
  expect(await outcomeOf(store.close())).toBe('resolved');
});

describe('close', () => {
  it.each([
    ['without effects', []],
    ['with an effect to give up', [mailsTo(() => undefined)]],
  ])('ends a restore that the database does not answer, %s', async (_, effects) => {
    const blocks = new BlockMedium().open();
    const store = await open(blocks, effects);
    await store.transact((tx) => tx.emit('Opened', { id: 'a' }));
    if (effects.length > 0) await store.effects.idle();
    const snapshot = await store.snapshot().toBytes();
    vi.spyOn(blocks, 'append').mockRejectedValue(new MemoirError('OutcomeUnknown', 'no answer'));
    const restored = store.restore(snapshot);
    expect(await outcomeOf(restored, 2 * TIMEOUT_MS)).toBe('pending');
    expect(await outcomeOf(store.close(), 2 * TIMEOUT_MS)).toBe('resolved');
    expect(await outcomeOf(restored)).toBe('OutcomeUnknown');
  });

  it('does not wait for a consumer that blocks writers', async () => {
    const store = await open(new BlockMedium().open());
    store.consume(() => gate().passed, { policy: { block: 1 } });
    const written = Promise.all(['a', 'b', 'c'].map((id) => insert(store, id)));
    expect(await outcomeOf(written)).toBe('pending');
    expect(await outcomeOf(store.close())).toBe('resolved');
    expect(await outcomeOf(written)).toBe('resolved');
  });
});

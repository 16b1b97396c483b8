import { openStore, planRelease, table, type MemoirError } from 'memoir';
import { sharedLog, type BlockStore, type SharedLogPlan } from 'memoir/log/shared';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { platform } from '../../../../src/platform/platform.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, joining, letters, noText, tables } from '../../../support/stores/letters.js';

const TAKEOVER_MS = 120;

const greetings = (version: number) => letters('greetings', version, () => `hello ${version}`);
const failing = letters('offers', 1, noText);

function logIn(medium: BlockMedium, writers: 'one' | 'many' = 'one', change = (store: BlockStore) => store) {
  return sharedLog(() => Promise.resolve(change(medium.open())), { name: 'test', writers, takeoverMs: TAKEOVER_MS });
}

async function open(log: SharedLogPlan, given: readonly object[], options = {}) {
  const errors: MemoirError[] = [];
  const onError = (error: unknown) => void errors.push(error as MemoirError);
  const projections = given as [ReturnType<typeof greetings>];
  const store = await openStore({ tables, events, projections, log, retain: 'all', onError, ...options });
  onTestFinished(() => store.close());
  return { store, errors, texts: () => store.read((db) => Array.from(db.greetings.scan(), ({ text }) => text)) };
}

/** A log with one event, which the first release has written. */
async function written(writers: 'one' | 'many' = 'one', medium = new BlockMedium()) {
  const log = logIn(medium, writers);
  const { store } = await open(log, [greetings(1)]);
  await store.transact(joining(1));
  await store.close();
  return log;
}

describe.each(['one', 'many'] as const)('a process that cannot build, with writers: %s', (writers) => {
  it('names the projection and the batch', async () => {
    const { store, errors } = await open(await written(writers), [greetings(1), failing]);
    const cause = { code: 'ProjectionFailed', projection: 'offers', offset: 1 };
    const message = expect.stringContaining('offers cannot fold the event Joined in batch 1');
    expect([store.role, errors[0]]).toMatchObject(['reader', cause]);
    await expect(store.transact(joining(2))).rejects.toMatchObject({ code: 'LogRefused', message, cause });
  });

  it('lets the previous release write, and revert a projection that the failed release had rebuilt', async () => {
    const log = await written(writers);
    const next = await open(log, [greetings(2), failing]);
    expect(next.texts()).toEqual(['hello 2']);
    const previous = await open(log, [greetings(1)]);
    await expect.poll(() => previous.store.transact(joining(2))).toBeDefined();
    await expect.poll(previous.texts).toEqual(['hello 1', 'hello 1']);
    expect(previous.errors).toEqual([]);
  });

  it('leaves its projections to a previous release that keeps running', async () => {
    const log = await written(writers);
    const previous = await open(log, [greetings(1)]);
    await open(log, [greetings(2), failing]);
    await previous.store.transact(joining(2));
    await expect.poll(previous.texts).toEqual(['hello 1', 'hello 1']);
  });

  it('does not record its release in the log, so the previous release stays compatible', async () => {
    const log = await written(writers);
    const users = table(z.object({ id: z.int() }), { primaryKey: 'id' });
    const options = { tables: { users }, drop: ['users.email'] };
    await open(log, [greetings(1), failing], options);
    expect(await planRelease({ tables, events, projections: [greetings(1)], log })).toMatchObject({
      problems: [],
      changes: [],
    });
  });

  it('tries again with growing pauses, and writes once the build succeeds', async () => {
    let isBroken = true;
    const log = await written(writers);
    const start = platform.elapsed();
    const { store, errors } = await open(log, [letters('greetings', 2, () => (isBroken ? noText() : 'hi'))]);
    await expect.poll(() => errors.length).toBe(4);
    expect(platform.elapsed() - start).toBeGreaterThan((1 + 2 + 4) * TAKEOVER_MS);
    isBroken = false;
    await expect.poll(() => store.role).toBe('writer');
    await store.transact(joining(2));
  });
});

it('ends its pause when another process has built the projection', async () => {
  const medium = new BlockMedium();
  await written('many', medium);
  const log = { ...logIn(medium, 'many'), takeoverMs: 600_000 };
  const { store } = await open(log, [letters('greetings', 2, noText)]);
  await open(log, [greetings(2)]);
  await expect.poll(() => store.role).toBe('writer');
});

describe('a process that builds while it opens', () => {
  /** Once the process has claimed the log, its reads of old blocks wait for `proceed`. */
  async function building({ hasHeartbeats }: { readonly hasHeartbeats: boolean }) {
    const medium = new BlockMedium();
    const log = await written('one', medium);
    const gate = new AbortController();
    let hasClaimed = false;
    const slow = logIn(medium, 'one', (store) => {
      const append = store.append.bind(store);
      const read = store.read.bind(store);
      const put = store.put.bind(store);
      store.append = (...block) => append(...block).finally(() => (hasClaimed = true));
      store.put = (name, value) =>
        hasHeartbeats || !name.startsWith('heartbeats/') ? put(name, value) : Promise.resolve();
      store.read = async function* (from, to) {
        if (hasClaimed && from <= 2) await platform.wait(60_000, gate.signal);
        yield* read(from, to);
      };
      return store;
    });
    const opening = open(slow, [greetings(2)], { keep: { batches: 0 } });
    await expect.poll(() => hasClaimed).toBe(true);
    const proceed = () => {
      gate.abort();
      return opening;
    };
    return { other: await open(log, [greetings(1)]), proceed };
  }

  it('stays the writer for longer than takeoverMs', async () => {
    const { other, proceed } = await building({ hasHeartbeats: true });
    await platform.wait(4 * TAKEOVER_MS);
    expect([other.store.role, other.store.head]).toEqual(['reader', 1]);
    expect((await proceed()).store.role).toBe('writer');
  });

  it('opens as a reader if it is replaced meanwhile', async () => {
    const { other, proceed } = await building({ hasHeartbeats: false });
    await expect.poll(() => other.store.role).toBe('writer');
    const { store, errors } = await proceed();
    expect([store.role, errors]).toMatchObject(['reader', [{ message: expect.stringContaining('raise takeoverMs') }]]);
  });
});

it('waits longer than timeoutMs for a rebuild that is larger than a block', async () => {
  const medium = new BlockMedium();
  await written('one', medium);
  const slow = logIn(medium, 'one', (store) => {
    const unlimited = medium.open();
    const append: BlockStore['append'] = (...block) => platform.wait(150).then(() => unlimited.append(...block));
    return Object.assign(store, { bytesMax: 8000, rebuildBytesMax: unlimited.bytesMax, append });
  });
  const { store, errors } = await open({ ...slow, timeoutMs: 100 }, [
    letters('greetings', 2, () => 'x'.repeat(400_000)),
  ]);
  expect([store.role, errors]).toEqual(['writer', []]);
});

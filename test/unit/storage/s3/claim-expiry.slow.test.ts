import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { MemoirError, openStore, schedule, table } from 'memoir';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { findClaim } from '../../../../src/storage/s3/head-access.js';
import { isWritable } from '../../../../src/tools/lifecycle/health.js';
import { rejectionOf } from '../../../support/assertions/thrown-errors.js';
import { ClaimingProgram as Program, TAKEOVER_MS } from '../../../support/logs/claiming-program.js';
import { Machine, MemoryBucket } from '../../../support/logs/memory-bucket.js';

const VALID_MS = 0.8 * TAKEOVER_MS;
const REFUSED = { code: 'LogRefused', reason: 'ClaimExpired' };
const UNKNOWN = { code: 'OutcomeUnknown', reason: 'ClaimExpired' };
const MANUAL = { takeoverMs: Infinity };

async function running(options = {}) {
  const program = await new Program(new MemoryBucket(), undefined, options).open();
  await program.add(1);
  await program.log.flush();
  return program;
}

async function turns(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
}

describe('a claim that is not renewed', () => {
  it('stops writes before a takeover is possible, and lets them continue after a renewal', async () => {
    await using program = (await running()).setOutage(true);
    await program.wait(VALID_MS - 1);
    await program.add(2);
    await program.wait(1);
    await expect(program.add(3)).rejects.toMatchObject(REFUSED);
    await expect(program.store.erase({ table: 'notes', key: 1 })).rejects.toMatchObject(REFUSED);
    await expect(program.store.transactAsync(() => Promise.resolve())).rejects.toMatchObject(REFUSED);
    expect([program.ids, await isWritable(program.store)]).toEqual([[1, 2], true]);
    await program.setOutage(false).renew();
    await program.add(4);
    expect([program.ids, program.sent]).toEqual([
      [1, 2, 4],
      [1, 2, 4],
    ]);
  });

  it.each(['elapsed', 'clock'] as const)('expires in a pause that only `%s` shows, before any timer', async (clock) => {
    await using program = (await running()).setOutage(true);
    program.time[clock] += VALID_MS;
    await expect(program.add(2)).rejects.toMatchObject(REFUSED);
  });

  it('is not extended by a wall clock that is set back, or by reading the head', async () => {
    await using program = await running();
    const { bucket } = program;
    bucket.before = (number) => (bucket.requests[number] === 'putIf' ? 'refused' : undefined);
    program.time.clock -= 3_600_000;
    for (let tick = 0; tick < 4; tick++) await program.wait(VALID_MS / 4).then(turns);
    await expect(program.add(2)).rejects.toMatchObject(REFUSED);
  });

  it('counts from before the renewal was sent', async () => {
    await using program = await running();
    program.bucket.before = () => void (program.time.elapsed = VALID_MS);
    await program.renew();
    await expect(program.setOutage(true).add(2)).rejects.toMatchObject(REFUSED);
  });

  it('does not acknowledge a write that is under way, which can be repeated with its id', async () => {
    await using program = (await running()).setOutage(true);
    const write = () => program.store.transact((tx) => tx.notes.insert({ id: 2, text: '' }), { id: 'second' });
    const writing = write();
    program.time.elapsed += VALID_MS;
    await expect(writing).rejects.toMatchObject({ ...UNKNOWN, isRetryable: true });
    await expect(write()).rejects.toMatchObject(REFUSED);
    await program.setOutage(false).renew();
    expect([await write(), program.ids]).toMatchObject([{ repeated: true }, [1, 2]]);
  });

  it('completes an erasure that is under way, but does not acknowledge it', async () => {
    await using program = (await running()).setOutage(true);
    const { store } = program;
    const before = store.head;
    store.changes().subscribe({ next: () => (program.time.elapsed += VALID_MS), error() {} });
    await expect(store.erase({ table: 'notes', key: 1 })).rejects.toMatchObject(UNKNOWN);
    expect([program.ids, (await store.asOf(before)).notes.has(1)]).toEqual([[], false]);
  });

  it('stops a synchronous store, also in the middle of a write', async () => {
    const program = new Program(new MemoryBucket());
    const tables = { notes: table(z.object({ id: z.number() }), { primaryKey: 'id' }) };
    await using store = await openStore({ tables, log: program.log, sync: true });
    const write = (id: number) =>
      store.transact((tx) => {
        tx.notes.insert({ id });
        program.time.elapsed += VALID_MS;
      });
    expect(() => write(1)).toThrow(expect.objectContaining({ ...UNKNOWN, isRetryable: false }));
    expect(() => write(2)).toThrow(expect.objectContaining(REFUSED));
    expect(() => store.addTable('more', tables.notes)).toThrow(expect.objectContaining(REFUSED));
  });

  it('aborts running handlers, and starts no other until the renewal', async () => {
    await using program = (await running()).setOutage(true);
    const handler = Promise.withResolvers<void>();
    const onDelivery = vi.fn<Program['onDelivery']>(() => handler.promise);
    program.onDelivery = onDelivery;
    await program.store.transact((tx) => void tx.emit('Added', { id: 2 }));
    await expect.poll(() => onDelivery.mock.calls).toHaveLength(1);
    await program.store.transact((tx) => void tx.emit('Added', { id: 3 }));
    await program.wait(VALID_MS);
    expect(onDelivery.mock.calls[0]![0].aborted).toBe(true);
    const { length } = onDelivery.mock.calls;
    handler.reject(new Error('aborted'));
    await turns();
    expect(onDelivery.mock.calls).toHaveLength(length);
    program.onDelivery = () => undefined;
    await program.setOutage(false).renew();
    await program.store.effects.idle();
    expect(new Set(program.sent)).toEqual(new Set([1, 2, 3]));
  });

  it('fires no timer until the renewal', async () => {
    await using program = await running();
    await program.store.transact((tx) => schedule(tx, 'Added', { id: 2 }, { at: tx.at + 1 }));
    program.time.elapsed += VALID_MS;
    const { head } = program.store;
    await new Promise((resolve) => setTimeout(resolve, 100));
    expect(program.store.head).toBe(head);
    await program.renew();
    await expect.poll(() => program.sent, { timeout: 20_000 }).toEqual([1, 2]);
  });

  it('lets a restart during an outage read, but not write until it has the claim', async () => {
    const old = await running();
    await using next = await new Program(old.bucket, await old.kill(), { isCopy: false }).setOutage(true).open();
    await expect(next.add(2)).rejects.toMatchObject(REFUSED);
    await next.setOutage(false).log.flush();
    await next.add(3);
    expect(next.ids).toEqual([1, 3]);
  });
});

describe('after a pause that has outlasted the claim', () => {
  type Store = Program['store'];
  const insert = (store: Store, id: number) => store.transact((tx) => tx.notes.insert({ id, text: '' }));
  const renewals = ({ bucket }: Program) => bucket.requests.filter((kind) => kind === 'putIf').length;

  async function paused() {
    const program = await running();
    program.time.elapsed += VALID_MS;
    return program;
  }

  it('writes share one renewal, and keep their order and their options', async () => {
    await using program = await paused();
    const { store } = program;
    const before = renewals(program);
    const options = { id: 'first' };
    const first = store.transact((tx) => tx.notes.insert({ id: 2, text: '' }), options);
    options.id = 'second';
    const batches = await Promise.all([first, store.transact((tx) => tx.notes.delete(2), options), insert(store, 3)]);
    expect(batches.map(({ offset }) => store.head - offset)).toEqual([2, 1, 0]);
    expect([program.ids, renewals(program) - before]).toEqual([[1, 3], 1]);
  });

  it.each<[string, (store: Store) => Promise<unknown>]>([
    ['transactAsync', (store) => store.transactAsync((tx) => Promise.resolve(tx.notes.delete(1)))],
    ['erase', (store) => store.erase({ table: 'notes', key: 1 })],
    ['fireTimers', (store) => store.fireTimers()],
  ])('%s waits for a renewal', async (_, write) => {
    await using program = await paused();
    const before = renewals(program);
    await write(program.store);
    expect(renewals(program)).toBeGreaterThan(before);
  });

  it('effects.skip waits for a renewal', async () => {
    await using program = await running();
    const { store } = program;
    program.onDelivery = () => Promise.reject(new Error('the receiver is down'));
    await store.transact((tx) => void tx.emit('Added', { id: 2 }));
    program.time.elapsed += VALID_MS;
    await store.effects.skip(store.effects.due()[0]!.key);
    expect(store.effects.due()).toEqual([]);
  });

  it('a write uses the renewal that the overdue timer has begun', async () => {
    await using program = await paused();
    const before = renewals(program);
    await Promise.all([program.wait(0), insert(program.store, 2)]);
    expect(renewals(program) - before).toBe(1);
  });

  it('a write renews again if the renewal under way was sent before the pause', async () => {
    await using program = await paused();
    program.bucket.before = () => void (program.time.elapsed = 3 * VALID_MS);
    await Promise.all([program.wait(0), insert(program.store, 2)]);
    expect(program.ids).toEqual([1, 2]);
  });

  it('a write that was under way is acknowledged', async () => {
    await using program = await running();
    const writing = insert(program.store, 2);
    program.time.elapsed += VALID_MS;
    await writing;
    await program.store.transactAsync(async (tx) => {
      await turns();
      program.time.elapsed += VALID_MS;
      tx.notes.insert({ id: 3, text: '' });
    });
    expect(program.ids).toEqual([1, 2, 3]);
  });

  it('closing waits for the writes, and releases the claim', async () => {
    const program = await paused();
    await Promise.all([insert(program.store, 2), program.store.close()]);
    await expect(insert(program.store, 3)).rejects.toMatchObject({ code: 'StoreClosed' });
    await using next = await new Program(program.bucket).open();
    expect([next.ids, next.hasWaited]).toEqual([[1, 2], false]);
  });

  it('a write is refused if another program has taken over', async () => {
    await using program = await paused();
    await using next = await new Program(program.bucket).open();
    const { head } = program.store;
    await expect(insert(program.store, 2)).rejects.toMatchObject({ code: 'LogRefused' });
    expect([program.store.head, program.ending?.reason]).toEqual([head, 'ClaimLost']);
    await next.add(3);
  });

  it('a failed renewal is not repeated for each write, but after the next pause', async () => {
    await using program = (await paused()).setOutage(true);
    await expect(program.add(2)).rejects.toMatchObject(REFUSED);
    await expect(program.setOutage(false).add(3)).rejects.toMatchObject(REFUSED);
    program.time.elapsed += VALID_MS;
    await program.add(4);
    expect(program.ids).toEqual([1, 4]);
  });

  it('a write is refused after five seconds if the bucket does not answer', async () => {
    await using program = await paused();
    const answer = Promise.withResolvers<never>();
    vi.spyOn(program.bucket, 'putIf').mockReturnValueOnce(answer.promise);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const refusal = rejectionOf(insert(program.store, 2));
    await vi.advanceTimersByTimeAsync(5000);
    vi.useRealTimers();
    expect(await refusal).toMatchObject(REFUSED);
    answer.reject(new MemoirError('LogRefused', 'the server does not answer'));
  });
});

describe('a manual claim', () => {
  const restart = (old: Program, machine: Machine, options = {}) =>
    new Program(old.bucket, machine, { isCopy: false, ...options }).setOutage(true).open();

  it('lets its holder write during an outage, also after a crash', async () => {
    const old = (await running(MANUAL)).setOutage(true);
    await old.wait(1e9);
    await old.add(2);
    await using next = await restart(old, await old.kill(), MANUAL);
    await next.add(3);
    expect(next.ids).toEqual([1, 2, 3]);
  });

  it('does not let a restart write during an outage if the stored claim may be another', async () => {
    const [released, automatic, changed] = [await running(MANUAL), await running(), await running(MANUAL)];
    await released.store.close();
    await using afterRelease = await restart(released, released.machine, MANUAL);
    await using nowManual = await restart(automatic, await automatic.kill(), MANUAL);
    await using nowAutomatic = await restart(changed, await changed.kill());
    for (const one of [afterRelease, nowManual, nowAutomatic]) await expect(one.add(2)).rejects.toMatchObject(REFUSED);
  });

  it('stays with a holder that renews it after an operator has ended it', async () => {
    await using program = await running(MANUAL);
    await findClaim(program.bucket, true);
    await program.renew();
    expect(await findClaim(program.bucket, false)).toMatchObject({ takeoverMs: Number.MAX_SAFE_INTEGER });
  });

  it('refuses a backup writer without a wait', async () => {
    await using program = await running(MANUAL);
    const writer = (await Machine.restored(program.bucket)).writer(program.bucket.otherClient());
    await expect(writer.update()).rejects.toThrow('--take-over');
  });

  it('of the golden backup is taken over only after an operator has ended it', async () => {
    const dir = join(import.meta.dirname, '../../../compatibility/golden/s3-manual');
    const keys = ['head.json.gz', ...readdirSync(join(dir, 'data')).map((one) => `data/${one}`)];
    await using next = new Program(new MemoryBucket(new Map(keys.map((key) => [key, readFileSync(join(dir, key))]))));
    let pauses = 0;
    next.onPause = () => ++pauses === 200 && findClaim(next.bucket, true);
    await next.open();
    expect([pauses, next.ids, next.warnings('WritesMayBeLost').length]).toEqual([260, [1], 1]);
    expect(next.warnings('BackupClaimed')[0]!.message).toContain('memoir lock s3://bucket/prefix --take-over');
  });
});

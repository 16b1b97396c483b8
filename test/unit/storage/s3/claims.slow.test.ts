import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

import { openStore, table } from 'memoir';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { readBackup } from '../../../../src/storage/s3/head.js';
import { ClaimingProgram as Program } from '../../../support/logs/claiming-program.js';
import { Machine, MemoryBucket, REQUEST_FAULTS } from '../../../support/logs/memory-bucket.js';

const PATIENT = { lastRoundMs: 60_000 };

async function running(bucket = new MemoryBucket(), options = {}) {
  const program = await new Program(bucket, undefined, options).open();
  await program.add(1);
  await program.log.flush();
  return program;
}

async function closed() {
  const program = await running();
  await program.store.close();
  return program;
}

describe('a new program', () => {
  it('does not bring back the history that its predecessor has deleted', async () => {
    const old = await running();
    await old.add(3);
    old.store.compact(old.store.head);
    await old.store.close();
    await using next = await new Program(old.bucket).open();
    expect([(await readBackup(old.bucket))?.state.chain.floor, next.store.retainedFrom > 1]).toEqual([1, true]);
    expect(next.store.retainedFrom).toBe(old.store.retainedFrom);
  });

  it('waits without a write while the claim is renewed, even before the first batch', async () => {
    const old = await new Program(new MemoryBucket()).open();
    expect(await readBackup(old.bucket)).toBeUndefined();
    await using next = new Program(old.bucket);
    let pauses = 0;
    let traces: unknown;
    next.onPause = async () => {
      if (++pauses < 10) return old.renew();
      traces = [new Set(next.bucket.requests), next.machine.disk.paths];
      await old.add(1);
      await old.store.close();
    };
    await next.open();
    expect([pauses, traces, next.ids, next.isPaused]).toEqual([10, [new Set(['get']), []], [1], false]);
    expect(next.errors).toMatchObject([{ reason: 'BackupClaimed', holder: expect.stringContaining('process') }]);
  });

  it('does not count an outage towards the lapse of a claim', async () => {
    await using old = await running();
    await using next = new Program(old.bucket);
    let pauses = 0;
    next.onPause = () => next.setOutage(++pauses >= 3 && pauses < 10);
    await next.open();
    expect(pauses).toBe(13);
  });

  it('yields to a holder that returns during its download', async () => {
    await using old = await running();
    await using next = new Program(old.bucket);
    next.bucket.before = async () => {
      if (next.machine.disk.paths.length === 0) return;
      next.setOutage(false);
      await old.add(2);
      await old.store.close();
    };
    await next.open();
    expect([next.ids, next.isPaused]).toEqual([[1, 2], false]);
  });

  it.each([false, true])('is the only one of two that gets the claim (with a backup: %s)', async (hasBackup) => {
    const bucket = hasBackup ? (await closed()).bucket : new MemoryBucket();
    const stop = new AbortController();
    const programs = [1, 2].map(() => new Program(bucket, undefined, { signal: stop.signal }));
    for (const one of programs) one.onPause = () => one.hasWaited && stop.abort();
    const results = await Promise.allSettled(programs.map((one) => one.open()));
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'WaitAborted' } }]);
    await programs.find(({ hasWaited }) => !hasWaited)!.store.close();
  });

  it('changes nothing in another environment, or during an outage', async () => {
    const { bucket } = await closed();
    const before = new Map(bucket.objects);
    await expect(new Program(bucket).open('staging')).rejects.toThrow('belongs to the environment "production"');
    await expect(new Program(bucket).setOutage(true).open()).rejects.toMatchObject({ code: 'LogRefused' });
    await expect(new Program(bucket).log.open()).rejects.toThrow('openStore');
    expect(bucket.objects).toEqual(before);
  });

  it("is refused if its folder is a copy of the claim holder's folder", async () => {
    await using old = await running();
    const copy = new Program(old.bucket, new Machine(old.machine.disk.copy()), { isCopy: true });
    await expect(copy.open()).rejects.toThrow('does not continue');
    await old.store.close();
  });
});

describe('a handover', () => {
  it.each(['another disk', 'the same disk during an outage'])('lets a subscription continue on %s', async (disk) => {
    const old = await running();
    old.store.changes({ name: 'search', from: 'now' }).subscribe().unsubscribe();
    await old.add(2);
    const offset = old.store.consumers()[0]!.offset;
    await old.store.close();
    await using next =
      disk === 'another disk' ? new Program(old.bucket) : new Program(old.bucket, old.machine).setOutage(true);
    const { store } = await next.open();
    expect(store.consumers()).toMatchObject([{ name: 'search', offset, lineage: store.lineage }]);
    expect(await firstValueFrom(store.changes({ name: 'search', from: 'now' }))).toMatchObject({ offset: offset + 1 });
    expect(store.lineage === old.store.lineage).toBe(disk === 'another disk');
  });

  it('survives a release that cannot open the store', async () => {
    const { bucket } = await closed();
    const notes = table(z.object({ id: z.number(), text: z.number() }), { primaryKey: 'id' });
    const opening = openStore({ tables: { notes }, log: new Program(bucket).log, environment: 'production' });
    await expect(opening).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    await using next = await new Program(bucket).open();
    expect([next.hasWaited, next.isPaused]).toEqual([false, false]);
  });

  it('resumes effects in the successor, but not in a restored copy without the claim', async () => {
    const { bucket } = await closed();
    await using copy = await new Program(bucket.copy(), await Machine.restored(bucket)).open();
    await using next = await new Program(bucket).open();
    expect([copy.isPaused, next.isPaused]).toEqual([true, false]);
  });

  it.each(REQUEST_FAULTS)('survives that any one request is %s', async (fault) => {
    for (let at = 0; at < 14; at++) {
      const old = await running(undefined, PATIENT);
      await old.add(2);
      old.bucket.requests.length = 0;
      old.bucket.before = (number) => (number === at ? fault : undefined);
      await old.store.close();
      await using next = new Program(old.bucket, undefined, PATIENT);
      next.bucket.before = old.bucket.before;
      await next.open().catch(() => next.open());
      for (const { bucket } of [old, next]) bucket.deliverLate();
      await next.setOutage(false).add(3);
      expect([next.ids, next.sent, next.hasWaited], `request ${at}`).toEqual([[1, 2, 3], [3], false]);
      await next.store.close();
    }
  });

  it('is not assumed after a commit by version 0.7, which carries over the clean-shutdown marker', async () => {
    const { bucket } = await closed();
    const head = JSON.parse(String(gunzipSync(bucket.objects.get('head.json.gz')!))) as { sequence: number };
    bucket.objects.set('head.json.gz', gzipSync(JSON.stringify({ ...head, sequence: head.sequence + 1 })));
    await using next = await new Program(bucket).open();
    expect(next.isPaused).toBe(true);
  });

  it("back to the first holder's outdated folder starts a new lineage if the successor was killed", async () => {
    const old = await closed();
    const next = await new Program(old.bucket).open();
    await next.add(2);
    await next.kill();
    await using again = await new Program(old.bucket, old.machine).open();
    expect([again.hasWaited, again.ids]).toEqual([true, [1]]);
    expect(again.store.lineage).not.toBe(next.store.lineage);
  });
});

describe('a successor', () => {
  it('takes over after a no-op S3 backup, and reports the backed-up offset before its own first upload', async () => {
    const old = await closed();
    await old.machine.writer(old.bucket, { environment: 'production' }).update();
    await using next = new Program(old.bucket);
    next.bucket.before = (number) => (next.bucket.requests[number] === 'list' ? 'refused' : undefined);
    await next.open();
    expect([next.isPaused, next.log.status()]).toMatchObject([false, { state: 'retrying', head: old.store.head }]);
  });

  it('is told that its folder is behind, without advice to roll back', async () => {
    const blue = await closed();
    await using green = await new Program(blue.bucket).open();
    await green.add(2);
    await green.store.close();
    await expect(new Program(blue.bucket, blue.machine).open()).rejects.toThrow(/is behind .* restores the backup$/);
  });

  it('is not told of unconfirmed uploads if its folder is an earlier restore', async () => {
    await using old = await running();
    const past = await Machine.restored(old.bucket);
    await old.add(2);
    await old.store.close();
    await expect(new Program(old.bucket, past).open()).rejects.toThrow(/--new-generation" once$/);
  });

  it('gets the batches that a subscription has not read, despite retainMs', async () => {
    await using old = await running(undefined, { retainMs: 1 });
    const chainAfterRound = () => old.log.flush().then(async () => (await readBackup(old.bucket))!.state.chain);
    const first = old.store.head;
    await old.store.saveSnapshot();
    await old.log.flush();
    const subscription = old.store.changes({ name: 'slow', from: 'now', events: ['Added'] }).subscribe();
    await expect.poll(() => old.machine.disk.paths).toContain('data/consumers');
    subscription.unsubscribe();
    for (const id of [2, 3, 4]) {
      await old.add(id);
      await old.store.saveSnapshot();
      await expect.poll(async () => (await chainAfterRound()).snapshots.at(-1)?.offset).toBe(old.store.head);
    }
    expect((await chainAfterRound()).floor).toBe(first);
  });
});

describe('a takeover', () => {
  const outcomeOf = (program: Program) => [program.log.origin(), program.warnings('WritesMayBeLost').length];

  it('warns with the last offset and time of the backup after a killed holder', async () => {
    const old = await running();
    await old.add(2);
    await old.log.flush();
    const { head: offset, last } = (await readBackup(old.bucket))!.state.current;
    expect(offset).toBe(old.store.head);
    await old.add(3);
    await old.kill();
    await using next = await new Program(old.bucket).open();
    const message = expect.stringContaining(`batch ${offset}, committed at ${new Date(last!.at).toISOString()}`);
    expect([next.log.origin(), next.ids]).toEqual(['restore', [1, 2]]);
    expect(next.warnings('WritesMayBeLost')).toMatchObject([{ offset, message, isWarning: true }]);
  });

  it('warns if the holder was killed before its first upload', async () => {
    const old = await new Program(new MemoryBucket()).open();
    await old.add(1);
    await old.kill();
    await using next = await new Program(old.bucket).open();
    expect([old, next].map(outcomeOf)).toEqual([
      ['empty', 0],
      ['empty', 1],
    ]);
  });

  it('warns in a folder with data only if another folder had the claim', async () => {
    const blue = await closed();
    const green = await new Program(blue.bucket).open();
    const restarted = await new Program(blue.bucket, await green.kill()).open();
    await restarted.kill();
    await using back = await new Program(blue.bucket, blue.machine).open();
    expect([green, restarted, back].map(outcomeOf)).toEqual([
      ['handover', 0],
      ['folder', 0],
      ['folder', 1],
    ]);
  });

  it('does not warn after a program that has closed an empty store', async () => {
    const old = await new Program(new MemoryBucket()).open();
    await old.store.close();
    await using next = await new Program(old.bucket).open();
    expect(outcomeOf(next)).toEqual(['empty', 0]);
  });

  it("keeps the deliveries since the restore for from: 'restore', also across a later handover", async () => {
    const old = await running();
    const handler = Promise.withResolvers<void>();
    old.onDelivery = () => handler.promise;
    await old.store.transact((tx) => void tx.emit('Added', { id: 2 }));
    await old.log.flush();
    old.setOutage(true);
    handler.resolve();
    await old.kill();
    const restored = await new Program(old.bucket).open();
    await restored.add(3);
    await restored.store.saveSnapshot();
    await restored.store.close();
    await using next = await new Program(old.bucket).open();
    await next.add(4);
    expect(next.store.effects.due()).toHaveLength(3);
    await next.store.effects.resume('emails', { from: 'restore' });
    await next.store.effects.idle();
    expect(next.sent).toEqual([3, 4]);
  });
});

describe('a write of the head that got no answer', () => {
  /** Leaves the first write after the server's check unanswered, and refuses all later requests. */
  function loseContact({ bucket }: Program): void {
    const { objects } = bucket;
    const before = objects.get('head.json.gz');
    bucket.before = (number) => {
      if (objects.get('head.json.gz') !== before) return 'refused';
      const writes = bucket.requests.filter((name) => name === 'putIf').length;
      return bucket.requests[number] === 'putIf' && writes > 3 ? 'unanswered' : undefined;
    };
  }

  it('makes openStore reject with OutcomeUnknown', async () => {
    const next = new Program((await closed()).bucket);
    loseContact(next);
    await expect(next.open()).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  });

  it('makes close reject with OutcomeUnknown, although the retries were refused', async () => {
    const old = await running(undefined, { lastRoundMs: 700 });
    loseContact(old);
    await expect(old.store.close()).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await using next = await new Program(old.bucket).open();
    expect(next.log.origin()).toBe('handover');
  });
});

it.each([
  [{ bytes: 10 }, undefined, 1],
  [{ bytes: 10 }, Infinity, 0],
  [{ bytes: 2 ** 20 }, undefined, 0],
])('with retain %j and retainMs %d, each program warns %i times of the history', async (retain, retainMs, count) => {
  const bucket = new MemoryBucket();
  for (const id of [1, 2]) {
    const program = await Object.assign(new Program(bucket, undefined, { retainMs }), { retain }).open();
    await program.add(id);
    await program.log.flush();
    await program.store.close();
    const warning = { limit: retain.bytes, message: expect.stringContaining('retainMs') };
    expect(program.warnings('BackupExceedsRetain')).toMatchObject(Array.from({ length: count }, () => warning));
  }
});

describe('the holder of the claim', () => {
  it('refuses store.restore, and continues', async () => {
    await using program = await running();
    await expect(program.store.restore(await program.store.snapshot().toBytes())).rejects.toThrow('--new-generation');
    await program.add(2);
    await program.store.close();
  });

  it('renews its claim during a long upload, which then commits', async () => {
    await using program = await running();
    const { bucket } = program;
    await program.add(2);
    bucket.requests.length = 0;
    bucket.before = async (number) => void (number === 0 && (await program.renew()));
    await program.log.flush();
    expect([bucket.requests, program.log.status().head]).toEqual([['put', 'putIf', 'putIf'], program.store.head]);
  });

  it("locks out a backup writer without a claim until the holder's claim expires", async () => {
    await using program = await running();
    const other = await Machine.restored(program.bucket);
    const update = (pause: () => Promise<void>) => {
      const host = { ...other.host, after: (_: number, then: () => void) => (void pause().then(then), () => {}) };
      return other.writer(program.bucket.otherClient(), { host, newGeneration: true }).update();
    };
    await expect(update(() => program.renew())).rejects.toMatchObject({ code: 'LogLocked', reason: 'BackupClaimed' });
    expect(await update(() => Promise.resolve())).toMatchObject({ generation: 2 });
  });

  it('stops its writes and its running handlers when it was replaced, and keeps its folder', async () => {
    await using old = await running();
    const handler = Promise.withResolvers<void>();
    const onDelivery = vi.fn<Program['onDelivery']>(() => handler.promise);
    old.onDelivery = onDelivery;
    const { offset } = await old.store.transact((tx) => void tx.emit('Added', { id: 2 }));
    await expect.poll(() => onDelivery.mock.calls).toHaveLength(1);
    await using next = await new Program(old.bucket).open();
    await old.renew();
    expect(onDelivery.mock.calls[0]![0].aborted).toBe(true);
    await expect(old.add(3)).rejects.toMatchObject({ code: expect.stringMatching(/LogRefused|StoreClosed/) });
    handler.resolve();
    const loss = { reason: 'ClaimLost', offset, head: offset };
    await expect(old.store.close()).rejects.toMatchObject(loss);
    expect([old.ending, old.errors[0], old.log.status()]).toMatchObject([loss, loss, { state: 'failed' }]);
    expect(await old.machine.log().verify()).toMatchObject({ isWhole: true, head: offset });
    await expect(new Program(next.bucket, old.machine).setOutage(true).open()).rejects.toThrow('injected');
    await expect(new Program(next.bucket, old.machine).open()).rejects.toThrow(`batches ${offset} to ${offset}`);
  });
});

it.each([
  ['s3-aea08c07', true],
  ['s3-claimed', false],
])('restores and continues the golden backup %s', async (name, isPaused) => {
  const dir = join(import.meta.dirname, '../../../compatibility/golden', name);
  const keys = ['head.json.gz', ...readdirSync(join(dir, 'data')).map((one) => `data/${one}`)];
  const bucket = new MemoryBucket(new Map(keys.map((key) => [key, readFileSync(join(dir, key))])));
  const first = await new Program(bucket).open();
  expect([first.ids, first.isPaused, first.hasWaited]).toEqual([[2, 3], isPaused, false]);
  if (isPaused) await first.store.effects.resume('emails', { from: 'earliest' });
  await first.add(4);
  await first.store.close();
  await using second = await new Program(bucket).open();
  await second.add(5);
  expect({ ids: second.ids, sent: [...first.sent, ...second.sent] }).toEqual({ ids: [2, 3, 4, 5], sent: [4, 5] });
  expect((await readBackup(bucket))!.state.earlier).toEqual([]);
});

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

import { openStore } from 'memoir';
import { describe, expect, it } from 'vitest';

import { fileLog } from '../../../../src/storage/file/file-log.js';
import { nodeHost } from '../../../../src/storage/file/host/node-host.js';
import { downloadBackup, hasData } from '../../../../src/storage/s3/download.js';
import { readBackup } from '../../../../src/storage/s3/head.js';
import { localCluster } from '../../../../src/tools/testing/local-cluster.js';
import { idsIn, openPeople, people } from '../../../support/logs/backups.js';
import { Machine, MemoryBucket } from '../../../support/logs/memory-bucket.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsOf, testCluster, v2 } from '../../../support/state-machines/nodes.js';

async function add(machine: Machine, count: number, { name = 'Person', hasSnapshot = false } = {}) {
  await using program = await openPeople(machine.log({ segmentBytes: 1 }));
  await program.add(count, name);
  if (hasSnapshot) await program.store.saveSnapshot();
}

async function erase(machine: Machine, key: number) {
  await using program = await openPeople(machine.log());
  await program.store.erase({ table: 'people', key });
}

async function removeBefore({ disk }: Machine, offset: number) {
  for (const path of disk.paths) if (Number(/(?:log|index)-(\d+)/.exec(path)?.[1]) < offset) await disk.remove(path);
}

/** A backup of two batches. */
async function prepare() {
  const machine = new Machine();
  const bucket = new MemoryBucket();
  await add(machine, 2);
  await machine.writer(bucket).update();
  return { machine, bucket };
}

const restoredIds = async (bucket: MemoryBucket, generation?: number) =>
  idsIn((await Machine.restored(bucket, generation)).log());

async function expectRefused(machine: Machine, bucket: MemoryBucket, text: string, settings = {}) {
  const before = new Map(bucket.objects);
  await expect(machine.writer(bucket, settings).update()).rejects.toThrow(text);
  expect(bucket.objects).toEqual(before);
}

it('warns once that the node of its folder has diverged', async () => {
  const { machine, bucket } = await prepare();
  machine.disk.plant('data/memoir-node', new Uint8Array(0));
  machine.disk.plant('data/memoir-agreement', new TextEncoder().encode('{"divergedAt":7}'));
  const warnings: unknown[] = [];
  const writer = machine.writer(bucket, { onWarning: (warning) => void warnings.push(warning) });
  await writer.update();
  await writer.update();
  expect(warnings).toMatchObject([{ reason: 'NodeDiverged', isWarning: true }]);
  expect(await restoredIds(bucket)).toHaveLength(2);
});

describe('a prefix with a backup', () => {
  it.each([0, 5])('refuses another log with %i batches', async (count) => {
    const { bucket } = await prepare();
    const other = new Machine();
    expect(await other.writer(bucket, { newGeneration: true }).update()).toBeUndefined();
    await add(other, count);
    await expectRefused(other, bucket, 'another log');
  });

  it('refuses a disk that was rolled back, and keeps both histories if it is to take over', async () => {
    const { machine, bucket } = await prepare();
    const clone = new Machine(machine.disk.copy());
    await add(machine, 1);
    await machine.writer(bucket).update();
    await expectRefused(clone, bucket, 'the source ends with 2');
    await using program = await openPeople(clone.log({ isCopy: false }));
    await program.add(2, 'Other');
    await expectRefused(clone, bucket, 'does not continue its batch 3');
    await clone.writer(bucket, { newGeneration: true }).update();
    expect(await restoredIds(bucket, 1)).toEqual([1, 2, 3]);
    expect(await restoredIds(bucket)).toEqual([1, 2, 3, 4]);
  });

  it('is not taken over by a restored copy that only reads, or that is behind the backup', async () => {
    const { machine, bucket } = await prepare();
    const drill = await Machine.restored(bucket);
    await add(drill, 0);
    expect(await drill.writer(bucket).update()).toMatchObject({ generation: 1 });
    await add(machine, 1);
    await machine.writer(bucket).update();
    await add(drill, 2);
    await expectRefused(drill, bucket, 'restored from batch 2 of generation 1');
  });

  it('is not changed by an idle restore drill', async () => {
    const { bucket } = await prepare();
    const before = await readBackup(bucket);
    await (await Machine.restored(bucket)).writer(bucket, { environment: 'drill' }).update();
    expect(await readBackup(bucket)).toEqual(before);
  });

  it('is uploaded again in full, once, if one of its objects is missing', async () => {
    const { machine, bucket } = await prepare();
    bucket.objects.delete((await readBackup(bucket))!.state.chain.ranges[0]!.keys[0]!);
    const warnings: string[] = [];
    for (const ids of [
      [1, 2, 3],
      [1, 2, 3, 4],
    ]) {
      await add(machine, 1);
      await machine.writer(bucket, { onWarning: ({ message }) => void warnings.push(message) }).update();
      expect([await restoredIds(bucket), warnings]).toEqual([ids, [expect.stringContaining('is missing')]]);
    }
  });

  it('refuses a copy in another environment', async () => {
    const { machine, bucket } = await prepare();
    const open = (on: Machine, environment: string) =>
      openStore({ tables: { people }, log: on.log(), environment, onError: () => undefined });
    await (await open(machine, 'production')).close();
    await machine.writer(bucket, { environment: 'production' }).update();
    const copy = await Machine.restored(bucket);
    await expectRefused(copy, bucket, '--environment "production"');
    await expectRefused(copy, bucket, '--environment "production"', { environment: 'staging' });
    await using store = await open(copy, 'staging');
    await store.confirmEnvironment();
    await expectRefused(copy, bucket, 'another environment', { environment: 'production' });
  });

  it.each([false, true])("requires the log's environment if it records none (snapshot: %s)", async (hasSnapshot) => {
    const { machine, bucket } = await prepare();
    await using store = await openStore({ tables: { people }, log: machine.log(), environment: 'production' });
    if (hasSnapshot) await store.saveSnapshot();
    await machine.writer(bucket).update();
    const copy = await Machine.restored(bucket);
    await add(copy, 1);
    await expectRefused(copy, bucket, '--environment "production"');
    await expectRefused(copy, bucket, '--environment "production"', { environment: 'staging' });
    expect(await copy.writer(bucket, { environment: 'production' }).update()).toMatchObject({ generation: 2 });
  });

  it('accepts a restored folder that got another lineage when it was opened', async () => {
    const { bucket } = await prepare();
    const next = await Machine.restored(bucket);
    await using program = await openPeople(next.log({ isCopy: true }));
    await program.add(1);
    expect(await next.writer(bucket).update()).toMatchObject({ generation: 2, copied: 1 });
  });

  it('deletes nothing for an erasure that it has applied, or for that of an unrelated log', async () => {
    const { bucket } = await prepare();
    const second = await Machine.restored(bucket);
    await erase(second, 1);
    expect(await second.writer(bucket).update()).toMatchObject({ isReplaced: true });
    const { machine: unrelated } = await prepare();
    await erase(unrelated, 2);
    for (const machine of [unrelated, second])
      expect(await machine.writer(bucket, { newGeneration: true }).update()).toMatchObject({ isReplaced: false });
  });

  it('keeps older generations after a gap in the log, and lists the batches an erasure deletes', async () => {
    const { machine, bucket } = await prepare();
    await add(machine, 3, { hasSnapshot: true });
    await removeBefore(machine, 5);
    expect(await machine.writer(bucket).update()).toMatchObject({ generation: 2, floor: 5 });
    await erase(machine, 1);
    await expect(machine.writer(bucket, { keepHistory: true }).update()).rejects.toThrow(
      'batches 1 to 2 of generation 1',
    );
    expect(await restoredIds(bucket, 1)).toEqual([1, 2]);
    expect(await machine.writer(bucket).update()).toMatchObject({ lost: [{ generation: 1, from: 1, to: 2 }] });
    expect(machine.warnings).toEqual([expect.stringContaining('too soon'), expect.stringContaining('batches 1 to 2')]);
    expect(await restoredIds(bucket)).toEqual([2, 3, 4, 5]);
  });
});

describe('at each request', () => {
  it.each(['the same log', 'another log'])('a second writer of %s destroys nothing', async (kind) => {
    const { machine, bucket: prepared } = await prepare();
    const rival = kind === 'the same log' ? machine : await Machine.restored(prepared);
    await add(machine, 1);
    await add(rival, 2);
    for (let at = 0; ; at++) {
      const bucket = prepared.copy();
      const outcomes: unknown[] = [];
      const run = async (on: Machine, client: MemoryBucket) => {
        const round = on.writer(client, { mergeAt: 1 }).update();
        return void outcomes.push(
          await round.then(
            (done) => done!.head,
            ({ code }: { code: string }) => code,
          ),
        );
      };
      bucket.before = (number) => (number === at ? run(rival, bucket.otherClient()) : undefined);
      await run(machine, bucket);
      if (outcomes.length === 1) break;
      const { length } = await restoredIds(bucket.otherClient());
      expect(new Set(outcomes)).toEqual(new Set(rival === machine ? [5] : [length, 'LineageChanged']));
    }
  });

  it('garbage collection keeps the objects that another writer is about to commit', async () => {
    const { machine, bucket } = await prepare();
    const next = `data/3-${'0'.repeat(32)}.gz`;
    for (const key of [next, next.replace('3', '2'), 'data/foreign']) bucket.objects.set(key, gzipSync(''));
    await machine.writer(bucket).update();
    expect(await bucket.garbage()).toEqual([next, 'data/foreign']);
  });

  it.each(['a merge', 'retention', 'an erasure'])('a restore survives %s', async (kind) => {
    const { machine, bucket: prepared } = await prepare();
    await add(machine, 1, { hasSnapshot: true });
    await machine.writer(prepared).update();
    await (kind === 'an erasure' ? erase(machine, 1) : add(machine, 1));
    const settings = kind === 'retention' ? { retainMs: 1, now: () => 1 } : { mergeAt: 1 };
    const results = new Set<string>();
    for (let at = 0; at < 8; at++) {
      const bucket = prepared.copy();
      const interfere = async () => void (await machine.writer(bucket.otherClient(), settings).update());
      bucket.before = (number) => (number === at ? interfere() : undefined);
      results.add(String(await restoredIds(bucket)));
    }
    expect(results).toEqual(new Set(['1,2,3', kind === 'an erasure' ? '2,3' : '1,2,3,4']));
  });
});

describe('damage', () => {
  it('is found in every object, and never passes for an absent backup', async () => {
    const { machine, bucket: prepared } = await prepare();
    await add(machine, 1, { hasSnapshot: true });
    await machine.writer(prepared).update();
    for (const [key, bytes] of prepared.objects) {
      for (const other of [undefined, bytes.subarray(0, -1), ...(key.startsWith('data') ? [gzipSync('{}')] : [])]) {
        const bucket = prepared.copy();
        if (other === undefined) bucket.objects.delete(key);
        else bucket.objects.set(key, other);
        await expect(Machine.restored(bucket)).rejects.toMatchObject({ code: 'Damaged', file: `${bucket.url}/${key}` });
      }
    }
  });

  it.each(['an erasure', 'retention'])('in an upload keeps %s from deleting anything', async (kind) => {
    const { machine, bucket } = await prepare();
    await add(machine, 1, { hasSnapshot: true });
    if (kind === 'an erasure') await erase(machine, 1);
    const put = bucket.put.bind(bucket);
    bucket.put = (key, bytes) => put(key, gunzipSync(bytes).indexOf('Obj') === 0 ? gzipSync('') : bytes);
    const [range] = (await readBackup(bucket))!.state.chain.ranges;
    await expect(machine.writer(bucket, { retainMs: 0 }).update()).rejects.toThrow('is damaged');
    expect(bucket.objects.has(range!.keys[0]!)).toBe(true);
  });

  it('in a snapshot of the source does not stop the batches', async () => {
    const { machine, bucket } = await prepare();
    await add(machine, 1, { hasSnapshot: true });
    const path = machine.disk.paths.find((one) => one.includes('snapshot'))!;
    machine.disk.replaceFile(path, machine.disk.bytesOf(path).subarray(0, -20));
    const writer = machine.writer(bucket);
    await writer.update();
    await writer.update();
    expect([await restoredIds(bucket), machine.warnings.length]).toEqual([[1, 2, 3], 1]);
  });
});

it('leaves no data or all of it when a restore is killed, and the folder continues the backup', async () => {
  const { bucket } = await prepare();
  const { calls } = (await Machine.restored(bucket)).disk;
  for (const [step, call] of calls.entries()) {
    if (!/^(?:rename|remove|syncDir)/.test(call)) continue;
    const machine = new Machine();
    machine.disk.faults = (number) => (number === step ? 'crash' : undefined);
    await downloadBackup(machine.host, bucket, 'data').catch(() => undefined);
    if (!(await hasData(machine.disk.afterKill(), 'data'))) await downloadBackup(machine.host, bucket, 'data');
    await add(machine, 1);
    expect(await machine.writer(bucket.copy()).update(), call).toMatchObject({ generation: 2, head: 3, copied: 1 });
  }
});

it('makes two requests to upload new batches, and only one heartbeat a minute when idle', async () => {
  const { machine, bucket } = await prepare();
  let time = 0;
  const writer = machine.writer(bucket, { now: () => time });
  const requests = () => writer.update().then(() => bucket.requests.splice(0));
  await requests();
  await add(machine, 3);
  expect([await requests(), await requests()]).toEqual([['put', 'putIf'], []]);
  time = 60_000;
  expect([await requests(), (await readBackup(bucket))!.state.checkedAt]).toEqual([['putIf'], time]);
});

it('limits the requests per backup round while it merges objects', async () => {
  const { machine, bucket } = await prepare();
  const writer = machine.writer(bucket, { mergeAt: 20 });
  await writer.update();
  await using program = await openPeople(machine.log());
  for (let round = 0; round < 22; round++) {
    await program.add(1);
    bucket.requests.length = 0;
    await writer.update();
    expect(bucket.requests.length).toBeLessThan(16);
  }
  expect(bucket.objects.size).toBeLessThan(10);
  expect([await bucket.garbage(), (await restoredIds(bucket)).length]).toEqual([[], 24]);
});

it('deletes history as time passes, and keeps few objects', async () => {
  const { machine, bucket } = await prepare();
  let time = 2;
  const writer = machine.writer(bucket, { now: () => time, retainMs: 4, mergeAt: 3 });
  while (++time <= 20) {
    await add(machine, 1, { hasSnapshot: true });
    expect((await writer.update())!.floor).toBe(time < 7 ? 1 : time - 4);
    expect(bucket.objects.size).toBeLessThan(12);
  }
});

it('splits large ranges and snapshots', async () => {
  const { machine, bucket } = await prepare();
  await add(machine, 9, { name: 'x'.repeat(2 ** 19), hasSnapshot: true });
  await machine.writer(bucket).update();
  expect(Math.max(...[...bucket.objects.values()].map((bytes) => gunzipSync(bytes).length))).toBe(2 ** 22);
  expect(await restoredIds(bucket)).toHaveLength(11);
});

it('refuses a server that ignores conditions', async () => {
  const { machine, bucket } = await prepare();
  bucket.putIf = () => Promise.resolve('etag');
  await expect(machine.writer(bucket).update()).rejects.toThrow('ignores If-Match');
});

it('follows a node through a deploy and a deletion of history', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const bucket = new MemoryBucket();
  const writer = new Machine().writer(bucket, { host: nodeHost(), dir: join(root, 'n1') });
  const restore = async (name: string) => {
    await downloadBackup(nodeHost(), bucket, join(root, name), { isMinimal: true });
    const restored = await open(`new-${name}`, v2, localCluster().member('n1'));
    await restored.restore(fileLog({ dir: join(root, name) }));
    return idsOf(restored);
  };
  let node = await open('n1');
  for (const id of ['a', 'secret']) await node.run('add', { id, name: id });
  await node.deleteHistory((await node.run('count', null)).index);
  await node.close();
  await writer.update();
  node = await open('n1', v2);
  await node.waitForRelease();
  await node.close();
  await writer.update();
  expect(await restore('deployed')).toEqual(['a', 'secret']);
  node = await open('n1', v2);
  await node.run('count', null);
  await node.close();
  await writer.update();
  node = await open('n1', v2);
  await node.deleteHistory((await node.run('remove', 'secret')).index);
  expect(await writer.update()).toMatchObject({ isReplaced: true, lost: [{ generation: 1 }] });
  expect(bucket.text).not.toContain('secret');
  await node.run('add', { id: 'b', name: 'b', urgent: true });
  await node.close();
  expect(await writer.update()).toMatchObject({ generation: 2, isReplaced: false });
  expect(await restore('deleted')).toEqual(['a', 'b']);
});

it('refuses a node of memoir 0.13 whose newest snapshot is damaged, as backups to folders do', async () => {
  const root = testFolder();
  const dir = join(root, 'n1');
  cpSync(join(import.meta.dirname, '../../../compatibility/golden/node'), dir, { recursive: true });
  const newest = readdirSync(dir).findLast((name) => name.startsWith('snapshot-'))!;
  const bytes = readFileSync(join(dir, newest));
  bytes[bytes.length - 20]! ^= 1;
  writeFileSync(join(dir, newest), bytes);
  const writer = new Machine().writer(new MemoryBucket(), { host: nodeHost(), dir });
  await expect(writer.update()).rejects.toMatchObject({ code: 'Damaged' });
  await expect(fileLog({ dir }).backup(join(root, 'copied'))).rejects.toMatchObject({ code: 'Damaged' });
  await expect(fileLog({ dir }).updateBackup(join(root, 'updated'))).rejects.toMatchObject({ code: 'Damaged' });
});

it('restores and continues the golden objects, and refuses a later format', async () => {
  const dir = join(import.meta.dirname, '../../../compatibility/golden/s3-1');
  const keys = ['head.json.gz', ...readdirSync(join(dir, 'data')).map((name) => `data/${name}`)];
  const bucket = new MemoryBucket(new Map(keys.map((key) => [key, readFileSync(join(dir, key))])));
  const machine = await Machine.restored(bucket);
  await add(machine, 1);
  await machine.writer(bucket, { mergeAt: 1, environment: 'production' }).update();
  for (const generation of [1, 2, 3, 4]) expect(await restoredIds(bucket, generation)).toHaveLength(generation + 1);
  bucket.objects.set('head.json.gz', gzipSync('{"format":2}'));
  await expectRefused(machine, bucket, 'has format 2');
});

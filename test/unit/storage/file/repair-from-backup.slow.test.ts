import { describe, expect, it } from 'vitest';

import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk, SYSTEMS, type System } from '../../../support/logs/simulated-disk.js';
import { SimulatedFolder } from '../../../support/logs/simulated-folder.js';

const NAME = 'N'.repeat(450);

const repair = ({ host, log }: SimulatedFolder) => host.fireTimersUntil(log.repair({ from: 'backup' }));

/** A closed log with a snapshot, whose backup lacks the last two batches. `crashed` is the log before it closed. */
async function backedUp({ isErased = false, system }: { isErased?: boolean; system?: System } = {}) {
  const folder = new SimulatedFolder(new SimulatedDisk(system));
  const { store, add } = await folder.open();
  await add(7, NAME);
  if (isErased) await store.erase({ table: 'people', key: 2 });
  await store.saveSnapshot();
  await add(1);
  await folder.log.updateBackup('backup');
  await add(2);
  const running = folder.disk.copy();
  await store.close();
  expect(folder.paths('log-').length).toBeGreaterThan(2);
  return { folder, crashed: folder.copy(running), batches: await folder.batches(), lineage: store.lineage };
}

async function expectRefusal(folder: SimulatedFolder, code: string, cause: string): Promise<void> {
  const files = () => folder.paths('').filter((path) => !path.includes('lock-'));
  const contents = () => files().map((path) => [path, folder.disk.bytesOf(path).join()]);
  const before = contents();
  await expect(repair(folder)).rejects.toMatchObject({ code, message: expect.stringContaining(cause) as string });
  expect(contents()).toEqual(before);
}

describe.each([false, true])('a repair from a backup (after an erasure: %s)', (isErased) => {
  it('restores a flipped bit anywhere, unless its batch is newer than the backup', async () => {
    const { folder, batches, lineage } = await backedUp({ isErased });
    for (const path of folder.paths('log-')) {
      const bytes = Buffer.from(folder.disk.bytesOf(path));
      const newer = batches.slice(-2).map((batch) => bytes.indexOf(batch, 0, 'hex'));
      // A block has up to seven bytes before its first batch.
      const end = (newer.find((at) => at >= 0) ?? bytes.length + 7) - 7;
      for (let at = end - 1; at >= 0; at -= end - at < 60 ? 13 : 171) {
        const copy = folder.copy();
        copy.flip(path, at);
        expect(await repair(copy)).toMatchObject({ after: { isWhole: true, lineage }, dropped: [path.slice(4)] });
        expect(await copy.batches()).toEqual(batches);
      }
    }
    folder.flip(folder.paths('log-').at(-1)!);
    await expectRefusal(folder, 'Damaged', `batch ${batches.length} is damaged or missing`);
  });

  it.each(['missing', 'empty', 'unreadable'])('restores a file that is %s, and the backup continues', async (state) => {
    const { folder, batches } = await backedUp({ isErased });
    const { disk } = folder;
    const path = folder.paths('log-')[1]!;
    const old = disk.bytesOf(path);
    if (state === 'missing') await disk.remove(path);
    else if (state === 'empty') disk.replaceFile(path, new Uint8Array(0));
    else
      disk.faults = (_, call, of) => (call === 'read' && of === path && disk.bytesOf(of) === old ? 'EIO' : undefined);
    expect(await repair(folder)).toMatchObject({ before: { isWhole: false }, after: { isWhole: true } });
    expect(await folder.batches()).toEqual(batches);
    await using program = await folder.open();
    await program.add(1);
    expect(await folder.log.updateBackup('backup')).toMatchObject({ copied: 3 });
  });

  it('refuses a backup from before the last erasure, even if the header that records it is damaged', async () => {
    const { folder } = await backedUp({ isErased });
    const { store } = await folder.open();
    await store.erase({ table: 'people', key: 1 });
    await store.close();
    folder.disk.replaceFile(folder.paths('log-')[0]!, new Uint8Array(0));
    await expectRefusal(folder, 'LineageChanged', 'before the last erasure');
    folder.flip(folder.paths('log-').at(-1)!, 100);
    await expectRefusal(folder, expect.any(String) as string, 'was not repaired');
  });
});

it('restores missing files with their own schemas', async () => {
  const folder = new SimulatedFolder();
  const log = await folder.log.open();
  for (const [n, name] of ['a', 'b', 'c', 'a'].entries()) await log.append(bodiesAfter(3 * n, 3), schemaOf(name));
  await log.close();
  await folder.log.backup('backup');
  const paths = folder.paths('log-');
  for (const path of paths.slice(1, 3)) await folder.disk.remove(path);
  expect((await repair(folder)).after).toMatchObject({ isWhole: true, head: 12 });
  expect(folder.paths('log-')).toEqual(paths);
});

it('tells an interrupted append from damage after a crash', async () => {
  const { crashed, batches, lineage } = await backedUp();
  const path = crashed.paths('log-').at(-1)!;
  const bytes = crashed.disk.bytesOf(path);
  const startOf = (batch: number) => Buffer.from(bytes).indexOf(batches.at(batch)!, 0, 'hex');
  const damaged = crashed.copy();
  damaged.flip(path, startOf(-2) + 5);
  await expectRefusal(damaged, 'Damaged', 'not in the backup');
  crashed.disk.replaceFile(path, bytes.slice(0, startOf(-1) + 5));
  crashed.flip(crashed.paths('log-')[0]!);
  expect((await repair(crashed)).after).toMatchObject({ isWhole: true, floor: 1, head: 9, lineage });
});

it('changes the lineage if nothing tells where the log ended', async () => {
  const { crashed, lineage } = await backedUp();
  for (const path of crashed.paths('log-').slice(1)) await crashed.disk.remove(path);
  const { after } = await repair(crashed);
  expect([after.isWhole, after.head, after.lineage === lineage]).toEqual([true, 8, false]);
});

it('refuses a backup of another lineage, or of another history in the same one', async () => {
  const { folder } = await backedUp();
  const other = folder.copy();
  for (const one of [folder, other]) {
    await using program = await one.open();
    await program.add(1, one === other ? 'Other' : 'Own');
  }
  await other.log.updateBackup('backup');
  for (const path of other.disk.paths.filter((one) => one.startsWith('backup/')))
    folder.disk.replaceFile(path, other.disk.bytesOf(path));
  await expectRefusal(folder, 'LineageChanged', 'another history at batch 11');
  folder.flip(folder.paths('log-').at(-1)!);
  await expectRefusal(folder, 'LineageChanged', 'another history at batch 11');
  await folder.log.repair();
  await expectRefusal(folder, 'LineageChanged', 'another log');
});

it('refuses the backup of a node that has deleted history since', async () => {
  const { folder } = await backedUp();
  folder.disk.plant('log/memoir-node', new TextEncoder().encode('2'));
  await expectRefusal(folder, 'LineageChanged', 'deletion of history');
});

it('restores the snapshot that a shortened history needs, but no deleted batch', async () => {
  const { folder, batches } = await backedUp();
  const { floor } = await folder.log.compact({ keep: 6 });
  expect(floor).toBeGreaterThan(1);
  folder.flip(folder.paths('log-')[0]!, 100);
  await folder.disk.remove(folder.paths('snapshot-')[0]!);
  expect((await repair(folder)).after).toMatchObject({ isWhole: true, floor });
  expect(await folder.batches()).toEqual(batches.slice(floor - 1));
});

it('restores damaged positions of consumers, or sets them aside without a backup', async () => {
  const { folder, lineage } = await backedUp();
  const log = await folder.log.open();
  await log.positions!.save([{ name: 'mail', lineage, offset: 3, maxBytes: 1, maxAgeMs: 1 }]);
  await log.close();
  await folder.log.updateBackup('backup');
  const original = folder.disk.bytesOf('log/consumers');
  folder.flip('log/consumers');
  const repaired = { before: { isWhole: false }, after: { isWhole: true, lineage }, dropped: ['consumers'] };
  expect(await folder.copy().log.repair()).toMatchObject(repaired);
  expect(await repair(folder)).toMatchObject(repaired);
  expect(folder.disk.bytesOf('log/consumers')).toEqual(original);
});

it('backs up a log without its damaged snapshot, unless the log needs that snapshot', async () => {
  const { folder, lineage } = await backedUp();
  const { store } = await folder.open();
  await store.saveSnapshot();
  await store.close();
  const { log } = folder;
  folder.flip(folder.paths('snapshot-').at(-1)!);
  for (const done of [await log.backup('whole'), await log.updateBackup('backup'), await log.updateBackup('first')]) {
    expect(done).toMatchObject({ head: 10, skipped: [{ reason: 'Damaged' }] });
    expect(await folder.host.plan(folder.disk, { dir: done.dir }).verify()).toMatchObject({ isWhole: true });
  }
  expect((await repair(folder)).after).toMatchObject({ isWhole: true, lineage });
  await log.compact({ keep: 0 });
  folder.flip(folder.paths('snapshot-')[0]!);
  await expect(log.backup('second')).rejects.toMatchObject({ code: 'Damaged' });
  await expect(log.updateBackup('third')).rejects.toMatchObject({ code: 'Damaged' });
});

it.each([
  ...SYSTEMS.map((system) => ['crash', system, 'folder'] as const),
  ['ENOSPC', 'linux', 'folder'] as const,
  ['EIO', 'linux', 'crashed'] as const,
])('loses nothing by the fault %s at any step of a repair on %s', async (fault, system, which) => {
  const { [which]: folder, batches } = await backedUp({ system });
  for (const path of [...folder.paths('log-').slice(0, 2), ...folder.paths('snapshot-')]) folder.flip(path);
  for await (const left of folder.interrupted(fault, repair)) {
    expect((await repair(left)).after.isWhole).toBe(true);
    expect(await left.batches()).toEqual(batches);
  }
});

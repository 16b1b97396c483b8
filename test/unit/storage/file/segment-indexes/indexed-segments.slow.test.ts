import { describe, expect, it } from 'vitest';

import { rowKey, streamKey } from '../../../../../src/store/archive/index-keys.js';
import { idle } from '../../../../support/async/background-work.js';
import { fill, LedgerFolder, type Ledger } from '../../../../support/stores/ledger.js';
import { MachineDown, SimulatedDisk } from '../../../../support/logs/simulated-disk.js';

const cents = async (store: Ledger, id = 3) => ({
  rows: (await store.history('accounts', id)).map(({ after }) => after?.cents),
  events: await Array.fromAsync(store.stream(`account-${id}`).read(), ({ data }) => data.cents),
});

/** What `cents` returns for a store with this head. */
function expected(head: number, id = 3) {
  const all = Array.from({ length: head }, (_, i) => i + 1).filter((n) => n % 10 === id);
  return { rows: all, events: all };
}

const segmentReads = ({ disk }: LedgerFolder) => disk.calls.filter((call) => call.startsWith('read log-')).length;

const contents = (folder: LedgerFolder) => folder.files('index').map((path) => [path, folder.disk.bytesOf(path)]);

/** True if an index file has a key. */
const hasKey = (folder: LedgerFolder, key: number) =>
  folder
    .files('index')
    .some((path) => Buffer.from(folder.disk.bytesOf(path)).includes(Buffer.from(Uint32Array.of(key).buffer)));

describe('the indexes of a folder', () => {
  it('exist for all sealed segments, so that a search reads only the batches that it finds', async () => {
    const folder = await new LedgerFolder().write(300);
    expect(folder.files('index')).toHaveLength(folder.files('log').length - 1);
    const store = await folder.open({ readOnly: true });
    await store.history('accounts', 77);
    folder.disk.calls.length = 0;
    expect(await store.history('accounts', 78)).toEqual([]);
    expect(segmentReads(folder)).toBe(0);
    expect(await cents(store)).toEqual(expected(300));
  });

  it('have keys that other programs can compute', () => {
    expect([rowKey('accounts', [3, 'a', new Date(5)]), streamKey('account-3', 0)]).toMatchInlineSnapshot(`
      [
        1465860744,
        290128422,
      ]
    `);
  });

  it('are built again in the background if they are missing, but not by a reader', async () => {
    const folder = await new LedgerFolder().write(300);
    const before = contents(folder);
    for (const path of folder.files('index')) folder.disk.blocking.remove(path);
    expect(await cents(await folder.open({ readOnly: true }))).toEqual(expected(300));
    await idle();
    expect(folder.files('index')).toEqual([]);
    await folder.open();
    await expect.poll(() => contents(folder)).toEqual(before);
  });

  it('give the right answers, and are built again, whichever of their bytes is damaged', async () => {
    const intact = await new LedgerFolder().write(60);
    const [path] = intact.files('index') as [string];
    const bytes = intact.disk.bytesOf(path);
    for (let byte = 0; byte < bytes.length; byte += byte < 130 ? 1 : 7) {
      const folder = new LedgerFolder(intact.disk.copy());
      folder.flip(path, byte);
      expect((await folder.plan().verify()).indexes?.[0]?.fault, `byte ${byte}`).toBeDefined();
      const store = await folder.open();
      for (let id = 0; id < 10; id++) expect(await cents(store, id), `byte ${byte}`).toEqual(expected(60, id));
      await store.close();
      expect(folder.disk.bytesOf(path), `byte ${byte}`).toEqual(bytes);
      expect(folder.errors).toEqual([]);
    }
  });

  it('leave damage in a segment to the read that reaches it', async () => {
    const folder = await new LedgerFolder().write(300);
    const [path] = folder.files('log') as [string];
    const { entries } = (await folder.plan().verify()).files[0]!;
    folder.flip(path, -60);
    const store = await folder.open();
    expect((await store.batch(1)).offset).toBe(1);
    await expect(store.batch(entries)).rejects.toThrow(expect.objectContaining({ code: 'Damaged', file: path }));
    await expect(store.diff(0, 100)).rejects.toMatchObject({ code: 'Damaged', file: path });
    expect((await folder.plan().verify()).isWhole).toBe(false);
  });

  it('fail a read with `Damaged` if the folder is gone', async () => {
    const folder = await new LedgerFolder().write(300);
    const store = await folder.open();
    await store.close();
    for (const path of folder.disk.paths) folder.disk.blocking.remove(path);
    folder.disk.faults = (_, name) => (name === 'list' ? 'EIO' : undefined);
    await expect(store.batch(1)).rejects.toThrow(expect.objectContaining({ code: 'Damaged' }));
  });

  it('are right after a crash at any call of the disk', async () => {
    const run = async (disk: SimulatedDisk) => {
      const store = await new LedgerFolder(disk).open({}, { segmentBytes: 2500 });
      for (let head = 5; head <= 30; head += 5) await fill(store, head).then(idle);
      await store.close();
    };
    const whole = new SimulatedDisk();
    await run(whole);
    const first = whole.calls.findIndex((call) => call.includes('index-'));
    for (let crash = first; crash < first + 45; crash++) {
      const disk = new SimulatedDisk();
      disk.faults = (call) => (call === crash ? 'crash' : undefined);
      await run(disk).catch((error) => expect(error instanceof MachineDown || 'code' in error).toBe(true));
      const folder = new LedgerFolder(disk.afterCrash({ names: crash % 3, bytes: crash % 2 === 0 ? 0 : 100 }));
      folder.host.kill();
      const store = await folder.host.fireTimersUntil(folder.open());
      expect(await cents(store), `call ${crash}`).toEqual(expected(store.head));
      await store.close();
      expect(folder.disk.paths.filter((path) => path.endsWith('.tmp'))).toEqual([]);
    }
  });

  it('are reported, and do not stop the store, if they cannot be written', async () => {
    const folder = new LedgerFolder();
    folder.disk.faults = (_, name, path) => (name === 'write' && path.includes('index-') ? 'ENOSPC' : undefined);
    const store = await folder.open({ keep: { batches: 5 }, retain: 'all' });
    await fill(store, 60);
    await expect.poll(() => folder.errors[0]?.message).toContain('reading old batches is slower');
    expect(await cents(store)).toEqual(expected(60));
  });

  it('are part of a backup, and a repair removes those with a fault', async () => {
    const folder = await new LedgerFolder().write(100);
    const [path, ...others] = folder.files('index') as [string];
    folder.flip(path, -1);
    const { indexes } = await folder.plan().backup('backup');
    expect(indexes?.map(({ file, fault }) => fault ?? `log/${file}`)).toEqual(others);
    expect(await folder.plan().repair()).toMatchObject({ before: { isWhole: true }, dropped: [] });
    expect(folder.files('index')).toEqual(others);
  });

  it('are removed by a restore', async () => {
    const folder = await new LedgerFolder().write(100);
    const store = await folder.open();
    await store.restore(await store.snapshot().toBytes());
    expect(folder.files('index')).toEqual([]);
  });
});

describe('an erasure', () => {
  /** A folder in format 3, with a row that only its first segment has. */
  async function withRareRow() {
    const folder = new LedgerFolder();
    const store = await folder.open();
    for (const id of [76, 77]) await store.transact((tx) => tx.accounts.put({ id, cents: 1 }));
    await store.erase({ table: 'accounts', key: 76 });
    await fill(store, 200);
    await store.close();
    expect(hasKey(folder, rowKey('accounts', [77]))).toBe(true);
    return folder;
  }

  it('removes the indexes of the segments that it changes, and leaves the others', async () => {
    const folder = await withRareRow();
    const [first, ...others] = folder.files('index') as [string];
    const store = await folder.open();
    const { files } = await store.erase({ table: 'accounts', key: 77 });
    expect(files.removed).toContain(first.slice('log/'.length));
    expect(hasKey(folder, rowKey('accounts', [77]))).toBe(false);
    await store.close();
    expect(hasKey(folder, rowKey('accounts', [77]))).toBe(false);
    const { indexes = [] } = await folder.plan().verify();
    expect(indexes.map(({ file, fault }) => fault ?? `log/${file}`)).toEqual(
      expect.arrayContaining([first, ...others]),
    );
  });

  it('by a version without index support leaves stale index keys, which the next open removes', async () => {
    const folder = await withRareRow();
    const before = contents(folder) as [string, Uint8Array][];
    const store = await folder.open();
    await store.erase({ table: 'accounts', key: 77 });
    await store.close();
    for (const [path, bytes] of before) folder.disk.replaceFile(path, bytes);
    await (await folder.plan().open()).close();
    expect(hasKey(folder, rowKey('accounts', [77]))).toBe(false);
  });

  it('does not disturb a reader that has not noticed it yet', async () => {
    const folder = await new LedgerFolder().write(200, {}, false);
    const reader = await folder.open({ readOnly: true });
    await (await folder.open()).erase({ table: 'accounts', key: 4 });
    expect((await cents(reader)).rows).toEqual(expected(200).rows);
    expect((await reader.asOf(33)).accounts.get(3)?.cents).toBe(33);
  });
});

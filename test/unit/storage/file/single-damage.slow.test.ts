// One byte of a folder is damaged, in each file and at many positions.
import { openStore } from 'memoir';
import { describe, expect, it } from 'vitest';

import { documentOptions, editedInMemory, editUpTo } from '../../../support/logs/edited-documents.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const HEAD = 30;
const TEXT_LENGTH = 300;
const expected = editedInMemory(HEAD, TEXT_LENGTH);

class Folder {
  constructor(
    readonly disk = new SimulatedDisk(),
    readonly host = new SimulatedHost(),
  ) {}

  get log() {
    return this.host.plan(this.disk, { segmentBytes: 2 ** 20 });
  }

  open(options: object = {}) {
    return this.host.fireTimersUntil(openStore({ ...documentOptions, log: this.log, onError() {}, ...options }));
  }

  /** The folder as a new process finds it. */
  copy(): Folder {
    this.host.kill();
    return new Folder(this.disk.copy(), this.host);
  }

  paths(kind: string): readonly string[] {
    return this.disk.paths.filter((path) => path.startsWith(`log/${kind}-`));
  }

  damaged(path: string, at: number): Folder {
    const copy = this.copy();
    const bytes = copy.disk.bytesOf(path).slice();
    bytes[at]! ^= 1 << (at % 8);
    copy.disk.replaceFile(path, bytes);
    return copy;
  }

  /** The position of the text that a batch has inserted. */
  positionOf(path: string, offset: number): number {
    return Buffer.from(this.disk.bytesOf(path)).indexOf(`<${offset}>`) + 1;
  }
}

/** Packed updates with two snapshots, which are taken while appends run. */
async function written(end: 'closed' | 'killed') {
  const folder = new Folder();
  await using store = await folder.open();
  const snapshots: number[] = [];
  for (const last of [13, 22]) {
    const editing = editUpTo(store, last, TEXT_LENGTH);
    await store.waitFor(last - 6);
    snapshots.push(await store.saveSnapshot());
    await editing;
  }
  await editUpTo(store, HEAD, TEXT_LENGTH);
  if (end === 'closed') await store.close();
  return { folder: folder.copy(), snapshots };
}

/** Every few bytes of each file, and more of its last ones. */
async function* positionsIn(folder: Folder, step: number) {
  for (const { kind, file, offset, bytes } of (await folder.log.verify()).files) {
    for (let at = 0; at < bytes; at += at < bytes - 24 ? Math.min(step, bytes - 24 - at) : 3)
      yield { kind, offset, path: `log/${file}`, at };
  }
}

describe.each(['closed', 'killed'] as const)('a damaged byte in a folder whose writer was %s', (end) => {
  it('is reported, and costs no transaction after the next intact snapshot', async () => {
    const { folder, snapshots } = await written(end);
    for await (const { kind, offset, path, at } of positionsIn(folder, 149)) {
      const damaged = folder.damaged(path, at);
      const { isWhole, hasInterruptedAppend } = await damaged.log.verify();
      expect({ path, at, isWhole, hasInterruptedAppend }).toEqual({ path, at, isWhole: false });
      const { after } = await damaged.host.fireTimersUntil(damaged.log.repair());
      await using store = await damaged.open();
      const next = kind === 'snapshot' ? 0 : snapshots.find((snapshot) => snapshot >= offset);
      const kept = { isWhole: after.isWhole, hasAll: store.head === HEAD && store.retainedFrom <= (next ?? 0) + 1 };
      expect({ path, at, ...kept }).toMatchObject({
        path,
        at,
        isWhole: true,
        ...(next !== undefined && { hasAll: true }),
      });
      expect(store.head).toBeGreaterThanOrEqual(snapshots.at(-1)!);
      expect([...store.now().documents.scan()]).toEqual([...expected.asOf(store.head).documents.scan()]);
    }
  });

  it('never lets a read-only store open with an older state', async () => {
    const { folder } = await written(end);
    const heads = new Set<number | string>();
    for await (const { path, at } of positionsIn(folder, 149)) {
      const reader = await folder
        .damaged(path, at)
        .log.follow()
        .catch((error: { code: string }) => void heads.add(error.code));
      if (reader !== undefined) heads.add(reader.head);
      await reader?.close();
    }
    expect(heads.difference(new Set(['FormatUnknown']))).toEqual(new Set(['Damaged', HEAD]));
  });

  it('is reported with the batches that it affects', async () => {
    const { folder } = await written(end);
    const [oldest, , newest] = folder.paths('log');
    const reportOf = async (path: string, offset: number) =>
      (await folder.damaged(path, folder.positionOf(path, offset)).log.verify()).files.find(({ fault }) => fault);
    expect(await reportOf(oldest!, 2)).toMatchObject({
      damaged: [{ from: 2, to: 2 }],
      fault: { message: expect.stringMatching(/are damaged: 2\. These batches depend on a damaged row: 5, 8\b/) },
    });
    expect((await reportOf(newest!, HEAD))?.damaged).toEqual([{ from: HEAD, to: HEAD }]);
  });

  it('costs no batch if it lies between two batches', async () => {
    const { folder } = await written(end);
    const path = folder.paths('log').at(-1)!;
    const bytes = Buffer.from(folder.disk.bytesOf(path));
    const marker = bytes.subarray((await folder.log.verify()).files[2]!.bytes - 16).subarray(0, 16);
    const afterHeader = bytes.indexOf(marker) + 16;
    // The count and the size of the first block, and its sync marker.
    for (const at of [afterHeader, afterHeader + 1, afterHeader + 2, bytes.indexOf(marker, afterHeader)]) {
      const damaged = folder.damaged(path, at);
      const { before, after } = await damaged.host.fireTimersUntil(damaged.log.repair());
      expect([before.isWhole, after]).toMatchObject([false, { isWhole: true, floor: 1, head: HEAD }]);
    }
  });
});

it('refuses a read-only store if the writer would continue from a snapshot after the end of the log', async () => {
  const { folder, snapshots } = await written('killed');
  for (const path of folder.paths('log').slice(1)) folder.disk.blocking.remove(path);
  await expect(folder.open({ readOnly: true })).rejects.toThrow(`has a snapshot of offset ${snapshots[1]}`);
  await (await folder.open()).close();
  await using reader = await folder.open({ readOnly: true });
  expect(reader.head).toBe(snapshots[1]);
});

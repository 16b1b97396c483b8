import { cpSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { goldenTables } from '../../../compatibility/golden/generators/formats/history.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';

let dir: string;
beforeEach(() => void (dir = testFolder()));

const log = () => fileLog({ dir, fsync: 'never' });
const sizes = (kind: string): readonly number[] => {
  const names = readdirSync(dir).filter((name) => name.startsWith(kind));
  return names.map((name) => statSync(join(dir, name), { throwIfNoEntry: false })?.size ?? 0);
};
const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

describe('a new folder', () => {
  const tables = { items: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

  it.each([
    { rows: 10, width: 50, writes: 120_000, lives: 1 },
    { rows: 10, width: 1000, writes: 20_000, lives: 10 },
    { rows: 1000, width: 500, writes: 40_000, lives: 2 },
  ])(
    'stays below six times the size of its snapshots and retained batches: %j',
    async ({ rows, width, writes, lives }) => {
      const keep = { batches: 100 };
      const kept = keep.batches * (2 * width + 100);
      for (let life = 0; life < lives; life++) {
        await using store = await openStore({ tables, keep, retain: keep, log: log() });
        for (let round = 0; round < writes / lives / 100; round++) {
          const put = (n: number) =>
            store.transact((tx) => tx.items.put({ id: `${n % rows}`, text: `${life} ${round} ${n}`.padEnd(width) }));
          await Promise.all(Array.from({ length: 100 }, (_, i) => put(100 * round + i)));
          const snapshot = Math.max(0, ...sizes('snapshot'));
          expect(sum(sizes(''))).toBeLessThan(6 * (2 * snapshot + kept) + 20 * 2 ** 20);
        }
      }
      await using reopened = await openStore({ tables, keep, retain: keep, log: log() });
      expect([reopened.head, reopened.now().items.size]).toEqual([writes, rows]);
      // Only whole files are deleted.
      expect(reopened.retainedFrom).toBeGreaterThan(writes / 2);
      expect(reopened.retainedFrom).toBeLessThanOrEqual(writes - keep.batches + 1);
    },
  );
});

describe('a folder of format 1', () => {
  it('keeps its history until the caller sets a limit', async () => {
    cpSync(join(root, 'test/compatibility/golden/format-1/avro'), dir, { recursive: true });
    const write = async (more = {}) => {
      await using store = await openStore({ tables: goldenTables, log: log(), ...more });
      for (let n = 0; n < 20; n++) {
        const a = `${n}`.padEnd(50_000);
        await store.transact((tx) => [tx['odd-name'].put({ a, 'b-c': 1 }), tx['odd-name'].delete([a, 1])]);
        await store.transact((tx) => tx['odd-name'].put({ a, 'b-c': 1 }));
        await store.transact((tx) => tx['odd-name'].delete([a, 1]));
      }
      return store;
    };
    await write();
    const store = await openStore({ tables: goldenTables, log: log() });
    for (let n = 0; n < 3; n++) {
      await store.transact((tx) => tx.nextId('s'));
      await store.saveSnapshot();
    }
    await store.close();
    expect((await log().verify()).floor).toBe(1);
    for (let n = 0; n < 3; n++) await write({ retain: { batches: 10 } });
    expect((await log().verify()).floor).toBeGreaterThan(60);
  });
});

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { openStore, projection, readAt, table, type MemoirError } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { notes: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

function copies(version: number, from: 'log' | 'rows') {
  return projection({
    name: 'copies',
    version,
    from,
    sources: tables,
    tables: { copies: table(t.strict({ id: t.number }), { primaryKey: 'id' }) },
    on: { changes: { notes: (tx, { key }) => void tx.copies.put({ id: key }) } },
  });
}

interface History {
  readonly from?: 'log' | 'rows';
  readonly isNew?: boolean;
  readonly batches?: number;
}

const logs = {
  'a folder': () => fileLog({ dir: testFolder(), fsync: 'never', segmentBytes: 1, snapshotEvery: { batches: 5 } }),
  'a shared log': () => {
    const medium = new BlockMedium();
    return sharedLog(() => Promise.resolve(medium.open()), { name: 'notes', snapshotEvery: { batches: 5 } });
  },
};

describe.each(Object.entries(logs))("adopting projectionPast: 'recomputed' on %s", (_, createLog) => {
  /** A log whose projection was built at offset 21, and which then may have lost its first batches. */
  async function logWith({ from = 'log', isNew = false, batches = 18 }: History = {}) {
    const log = createLog();
    const warnings: MemoirError[] = [];
    const open = (version: number, options = {}) =>
      openStore({
        tables,
        projections: [copies(version, from)],
        log,
        retain: 'all',
        onError: (error) => void warnings.push(error as MemoirError),
        ...options,
      });
    let id = 0;
    const write = async (store: Awaited<ReturnType<typeof open>>, count: number): Promise<void> => {
      for (let i = 0; i < count; i++) await store.transact((tx) => tx.notes.insert({ id: id++ }));
      await store.saveSnapshot();
      await store.close();
    };
    const retain = { batches };
    await write(await open(1, isNew ? { projections: [] } : {}), 20);
    await write(await open(2, { retain, ...(isNew && { projectionPast: 'recomputed' }) }), 12);
    // A running store keeps the files of deleted batches for a grace period.
    if ('compact' in log) await log.compact({ keep: batches });
    const reopen = (projectionPast: string) => {
      warnings.length = 0;
      return open(2, { retain, projectionPast });
    };
    return { reopen, reasons: () => warnings.map(({ reason }) => reason), warnings };
  }

  it('warns of the states that become unreadable, and names the option that keeps them', async () => {
    const { reopen, warnings } = await logWith();
    const store = await reopen('recomputed');
    await expect(readAt(store, 18, (db) => db.copies.size)).rejects.toMatchObject({ reason: 'NotRecomputable' });
    await store.close();
    expect(warnings).toMatchObject([{ reason: 'ProjectionNotRetained', projection: 'copies', isWarning: true }]);
    expect(warnings[0]!.message).toContain("set `projectionPast: 'recorded'`");

    await using recorded = await reopen('recorded');
    expect(await readAt(recorded, 18, (db) => db.copies.size)).toBeGreaterThan(15);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['the log has its first batch', { batches: 1000 }],
    ['the projection folds rows', { from: 'rows' as const }],
    ['the projection had no earlier states', { isNew: true }],
  ])('does not warn if %s', async (_case, options) => {
    const { reopen, reasons } = await logWith(options);
    await (await reopen('recomputed')).close();
    expect(reasons()).toEqual([]);
  });
});

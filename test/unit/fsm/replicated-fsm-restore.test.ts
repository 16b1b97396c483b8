import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, projection, readSnapshot, table } from '../../../src/entries/index.js';
import { bytesOf, machine, put, tables, type RowMachine } from '../../support/state-machines/row-machine.js';
import { withCode } from '../../support/assertions/thrown-errors.js';

const size = (fsm: RowMachine) => fsm.store.now().rows.size;

/** A machine with five entries, at the indexes 10, 20, 30, 40 and 50. */
function filled(options: Parameters<typeof machine>[0] = {}): RowMachine {
  const fsm = machine(options);
  for (let index = 10; index <= 50; index += 10) put(fsm, index, `r${index}`);
  return fsm;
}

describe('a restore', () => {
  it('notifies streams, live queries and blocking queries, which see the index of the snapshot', async () => {
    const bytes = await bytesOf(filled());
    const fsm = machine();
    put(fsm, 1, 'x');
    const seen: unknown[] = [];
    fsm.store.changes({ markers: true }).subscribe((item) => {
      if ('marker' in item && item.marker === 'reset')
        seen.push([fsm.appliedIndex, fsm.snapshot().index, fsm.offsetOf(50), fsm.indexOf(5), fsm.store.head]);
    });
    fsm.store.live((db) => db.rows.size).subscribe((rows) => seen.push([rows, fsm.appliedIndex]));
    const watched = fsm.watch((db) => db.rows.size, { since: 1, timeoutMs: 10_000 });
    await fsm.restore(bytes);
    expect(seen).toEqual([
      [1, 1],
      [5, 50],
      [50, 50, 5, 50, 5],
    ]);
    await expect(watched).resolves.toMatchObject({ index: 50, value: 5 });
  });

  it('rejects entries until it has finished, since they would be lost or applied twice', async () => {
    const bytes = await bytesOf(filled());
    const errors: unknown[] = [];
    const fsm = machine({ onError: (error) => errors.push(error) });
    put(fsm, 1, 'x');
    fsm.store.changes({ markers: true }).subscribe((item) => {
      if ('marker' in item && item.marker === 'reset') put(fsm, 20, 'again');
    });
    const restored = fsm.restore(bytes);
    expect(() => put(fsm, 60, 'lost')).toThrow(withCode('OptionInvalid'));
    expect(() => fsm.applyBatch([])).toThrow(withCode('OptionInvalid'));
    await expect(fsm.restore(bytes)).rejects.toMatchObject({ code: 'OptionInvalid' });
    await restored;
    expect(errors).toEqual([withCode('OptionInvalid')]);
    expect([fsm.appliedIndex, fsm.store.head, size(fsm)]).toEqual([50, 5, 5]);
    expect(put(fsm, 20, 'again')).toEqual({ status: 'repeated', index: 20 });
    expect(put(fsm, 60, 'next')).toMatchObject({ status: 'accepted', offset: 6 });
  });

  it('that fails leaves the machine usable', async () => {
    const fsm = machine();
    await expect(fsm.restore(Uint8Array.of(1, 2, 3))).rejects.toMatchObject({ code: 'FormatUnknown' });
    expect(put(fsm, 1, 'a')).toMatchObject({ status: 'accepted' });
  });

  it.each([undefined, null, 5, new ArrayBuffer(4), {}])('rejects %o as a source', async (source) => {
    const fsm = machine();
    await expect(fsm.restore(source as never)).rejects.toThrow(withCode('OptionInvalid'));
    expect(put(fsm, 1, 'a')).toMatchObject({ status: 'accepted' });
  });
});

describe('the lineage of a restored machine', () => {
  it('is that of the snapshot, so that positions from before a restart remain valid', async () => {
    const fsm = filled();
    const { value, next } = fsm.store.snapshotThenFollow((db) => db.rows.size);
    const again = machine();
    await again.restore(await bytesOf(fsm));
    put(again, 60, 'next');
    const seen: number[] = [];
    again.store.changes({ from: next }).subscribe((batch) => seen.push(batch.offset));
    expect([value, seen, again.store.lineage]).toEqual([5, [6], fsm.store.lineage]);
  });

  it('is reported to streams with markers if it changes, and ends other streams', async () => {
    const leader = filled();
    const follower = machine();
    put(follower, 10, 'r10');
    const token = { lineage: follower.store.lineage, offset: 2 };
    const [marked, plain]: [unknown[], unknown[]] = [[], []];
    follower.store.changes({ markers: true }).subscribe((item) => marked.push('marker' in item ? item : item.offset));
    follower.store.changes().subscribe({ error: (error: { code: string }) => plain.push(error.code) });
    await follower.restore(await bytesOf(leader));
    put(follower, 60, 'next');
    const { lineage } = leader.store;
    expect(marked).toEqual([{ marker: 'caughtUp', offset: 1 }, { marker: 'reset', offset: 5, lineage }, 6]);
    expect(plain).toEqual(['LineageChanged']);
    expect(() => follower.store.asOf(token)).toThrow(withCode('LineageChanged'));
    expect(follower.store.asOf({ lineage, offset: 6 }).offset).toBe(6);
  });

  it('is the only difference between the snapshots of nodes with equal states', async () => {
    const [a, b] = [filled({ lineage: 'cluster' }), filled({ lineage: 'cluster' })];
    const installed = machine();
    const early = machine({ lineage: 'cluster' });
    for (let index = 10; index <= 30; index += 10) put(early, index, `r${index}`);
    await installed.restore(await bytesOf(early));
    for (const index of [40, 50]) put(installed, index, `r${index}`);
    const bytes = await bytesOf(a);
    for (const other of [b, installed]) expect(await bytesOf(other)).toEqual(bytes);
    const restored = machine();
    await restored.restore(bytes);
    expect(await bytesOf(restored)).toEqual(bytes);
  });
});

describe('a snapshot without an entry index', () => {
  it('is rejected before anything changes', async () => {
    const store = createStore({ tables });
    for (let n = 0; n < 4; n++) store.transact((tx) => tx.rows.put({ id: `r${n}`, n }));
    const withoutIds = createStore({ tables, idWindow: 0 });
    withoutIds.transact((tx) => tx.rows.put({ id: 'a', n: 1 }), { id: '5', meta: { index: 5, term: 1 } });
    for (const source of [store, withoutIds]) {
      const fsm = machine();
      put(fsm, 7, 'x');
      const before = [fsm.appliedIndex, fsm.stateHash(), fsm.store.lineage];
      await expect(fsm.restore(await source.snapshot().toBytes())).rejects.toMatchObject({ code: 'FormatUnknown' });
      expect([fsm.appliedIndex, fsm.stateHash(), fsm.store.lineage]).toEqual(before);
    }
    expect(() => machine({ idWindow: 0 })).toThrow(withCode('DefinitionInvalid'));
  });

  it('is accepted if it was taken before the first entry', async () => {
    const fsm = filled();
    await fsm.restore(await bytesOf(machine()));
    expect([fsm.appliedIndex, fsm.store.head, size(fsm)]).toEqual([0, 0, 0]);
  });
});

describe('a snapshot with other projections', () => {
  const Sum = t.strict({ id: t.string, n: t.number });
  /** A projection with the number of each row, multiplied. */
  const times = (version: number, by: number, name = 'sums', from: 'rows' | 'log' = 'rows') =>
    projection({
      name,
      version,
      from,
      sources: tables,
      tables: { [name]: table(Sum, { primaryKey: 'id', indexes: { byN: { on: ['n'], unique: true } } }) },
      on: {
        changes: {
          rows: (tx, { key, after }) => {
            const into = (tx as unknown as Record<string, { put(row: object): void; delete(key: string): void }>)[
              name
            ]!;
            if (after === undefined) into.delete(key);
            else into.put({ id: key, n: after.n * by });
          },
        },
      },
    });
  const derived = (fsm: RowMachine, name = 'sums') =>
    [...(fsm.store.now() as unknown as Record<string, { scan(): Iterable<t.TypeOf<typeof Sum>> }>)[name]!.scan()].map(
      ({ n }) => n,
    );

  it.each([
    ['another version of the projection', [times(1, 2)]],
    ['no projection', []],
    ['a removed projection', [times(1, 2, 'other')]],
  ])('can be restored, and a projection from rows is rebuilt, if the snapshot has %s', async (_what, projections) => {
    const old = filled({ projections, lineage: 'cluster' });
    const bytes = await bytesOf(old);
    const options = { projections: [times(2, 5)], drop: ['other'] };
    const [restored, other] = [machine(options), machine(options)];
    const seen: unknown[] = [];
    restored.store
      .changes({ markers: true })
      .subscribe((item) => seen.push('marker' in item ? derived(restored) : item.offset));
    for (const fsm of [restored, other]) {
      await fsm.restore(bytes);
      expect([fsm.appliedIndex, fsm.store.head]).toEqual([50, 5]);
      put(fsm, 60, 'next', 1);
      expect(derived(fsm)).toEqual([5, 50, 100, 150, 200, 250]);
      fsm.store.check();
    }
    expect(seen).toEqual([[], [50, 100, 150, 200, 250], 6]);
    expect(restored.stateHash()).toBe(other.stateHash());
    // The state hash is maintained incrementally, and must equal that of the rows.
    const verified = await readSnapshot(await bytesOf(restored));
    expect(verified.stateHash).toBe(restored.stateHash());
    const again = machine({ projections: [times(2, 5)] });
    await again.restore(await bytesOf(restored));
    expect([again.stateHash(), derived(again)]).toEqual([restored.stateHash(), derived(restored)]);
  });

  it('leads to the same state as a replay of all entries with the current projections', async () => {
    const old = filled({ projections: [times(1, 2)] });
    const [restored, replayed] = [machine({ projections: [times(2, 5)] }), filled({ projections: [times(2, 5)] })];
    await restored.restore(await bytesOf(old));
    expect(restored.stateHash()).toBe(replayed.stateHash());
  });

  it('also rebuilds projections that depend on rebuilt ones', async () => {
    const dependent = projection({
      name: 'dependent',
      version: 1,
      from: 'rows' as const,
      sources: { sums: table(Sum, { primaryKey: 'id' }) },
      tables: { dependent: table(Sum, { primaryKey: 'id' }) },
      on: { changes: { sums: (tx, { key, after }) => after && tx.dependent.put({ id: key, n: after.n + 1 }) } },
    });
    const old = filled({ projections: [times(1, 2), dependent] });
    const fsm = machine({ projections: [times(2, 5), dependent] });
    await fsm.restore(await bytesOf(old));
    expect(derived(fsm, 'dependent')).toEqual([51, 101, 151, 201, 251]);
  });

  it('is rejected, and changes nothing, if a projection can only be built from the log', async () => {
    const fsm = machine({ projections: [times(2, 5, 'sums', 'log')] });
    put(fsm, 1, 'x');
    await expect(fsm.restore(await bytesOf(filled()))).rejects.toMatchObject({ code: 'ProjectionStale' });
    expect([fsm.appliedIndex, derived(fsm)]).toEqual([1, [5]]);
  });

  it('is rejected, and changes nothing, if the fold of a projection fails', async () => {
    const failing = projection({
      name: 'fails',
      version: 1,
      from: 'rows' as const,
      sources: tables,
      tables: { fails: table(Sum, { primaryKey: 'id' }) },
      on: {
        changes: {
          rows: () => {
            throw new Error('not this one');
          },
        },
      },
    });
    const fsm = machine({ projections: [failing] });
    await expect(fsm.restore(await bytesOf(filled()))).rejects.toMatchObject({ code: 'ProjectionFailed' });
    expect(fsm.appliedIndex).toBe(0);
  });
});

describe('a machine that was restored from another log', () => {
  const entry = (fsm: RowMachine, index: number, term: number) => ({
    index,
    term,
    data: fsm.encode('put', { id: 'a', n: index }),
  });

  async function restored(): Promise<RowMachine> {
    const source = machine();
    source.apply(entry(source, 5000, 7));
    const fsm = machine();
    await fsm.restore(await bytesOf(source));
    return fsm;
  }

  it('halts at an earlier index with a higher term', async () => {
    const fsm = await restored();
    expect(fsm.apply(entry(fsm, 3, 7)).status).toBe('repeated');
    expect(() => fsm.apply(entry(fsm, 3, 8))).toThrow('restoreBackup');
    expect(() => fsm.apply(entry(fsm, 5001, 8))).toThrow('has halted');
  });

  it('accepts later indexes with lower terms, and detects when those entries are repeated', async () => {
    const fsm = await restored();
    const statuses = [5001, 5002, 5001, 5002].map((index) => fsm.apply(entry(fsm, index, 2)).status);
    expect(statuses).toEqual(['accepted', 'accepted', 'repeated', 'repeated']);
  });
});

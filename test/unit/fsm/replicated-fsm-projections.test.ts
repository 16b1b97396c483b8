import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { projection, readSnapshot, table } from '../../../src/entries/index.js';
import { bytesOf, machine, put, tables, type RowMachine } from '../../support/state-machines/row-machine.js';

const Row = t.strict({ id: t.string, n: t.number });

describe('a projection that was removed from the code', () => {
  const doubled = () =>
    projection({
      name: 'doubled',
      version: 1,
      from: 'rows' as const,
      sources: tables,
      tables: { doubled: table(Row, { primaryKey: 'id' }) },
      on: {
        changes: { rows: (tx, { key, after }) => after && tx.doubled.put({ id: key, n: after.n * 2 }) },
      },
    });
  const rowsOf = (fsm: RowMachine) =>
    [...(fsm.store.now() as unknown as { doubled: { scan(): Iterable<t.TypeOf<typeof Row>> } }).doubled.scan()].map(
      ({ n }) => n,
    );
  const filled = (options: Parameters<typeof machine>[0]) => {
    const fsm = machine({ lineage: 'cluster', ...options });
    for (let index = 1; index <= 5; index++) put(fsm, index, `r${index}`);
    return fsm;
  };

  it.each([
    ['no projection', []],
    ['another projection', ['other']],
  ])('has no rows in the state after a restore by code with %s', async (_what, names) => {
    const projections = names.map((name) =>
      projection({
        name,
        version: 1,
        from: 'rows' as const,
        sources: tables,
        tables: { [name]: table(Row, { primaryKey: 'id' }) },
        on: { changes: { rows: () => {} } },
      }),
    );
    // With `recomputed`, a snapshot also says at which offset a projection was built.
    const options = { projections, projectionPast: 'recorded' } as const;
    const [restored, replayed] = [machine({ ...options, drop: ['doubled'] }), filled(options)];
    const refused = machine(options).restore(await bytesOf(filled({ projections: [doubled()] })));
    await expect(refused).rejects.toMatchObject({ code: 'SchemaIncompatible', table: 'doubled' });
    await restored.restore(await bytesOf(filled({ projections: [doubled()] })));
    expect(restored.stateHash()).toBe(replayed.stateHash());
    expect(await bytesOf(restored)).toEqual(await bytesOf(replayed));
    expect((await readSnapshot(await bytesOf(restored))).stateHash).toBe(restored.stateHash());
  });

  it('is rebuilt by old code that restores a snapshot of the new code', async () => {
    const old = filled({ projections: [doubled()] });
    const current = machine({ drop: ['doubled'] });
    await current.restore(await bytesOf(old));
    const downgraded = machine({ projections: [doubled()] });
    await downgraded.restore(await bytesOf(current));
    expect(rowsOf(downgraded)).toEqual([2, 4, 6, 8, 10]);
    expect(downgraded.stateHash()).toBe(old.stateHash());
  });
});

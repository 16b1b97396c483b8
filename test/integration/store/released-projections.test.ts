import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { createStore, openStore, readSnapshot } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it, vi } from 'vitest';

import { program, projections, takings } from '../../compatibility/golden/generators/releases/projections.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const golden = join(root, 'test/compatibility/golden/projections-9f0e254');
const snapshotOf = (name: string) => readSnapshot(new Uint8Array(readFileSync(join(golden, `${name}.avro`))));
const migrate = { votes: { 2: (row: { cents: number }) => ({ ...row, cents: 100 * row.cents }) } };

function copyOf(name: string) {
  const dir = testFolder();
  cpSync(join(golden, name), dir, { recursive: true });
  return fileLog({ dir });
}

describe('projections stored without a record of their dependencies', () => {
  it('record the current dependencies without changing the state hash, and detect the next change', async () => {
    const log = copyOf('sums');
    const { stateHash } = await snapshotOf('sums');
    const store = await openStore({ ...program, projections: projections.sums, log });
    expect([store.head, store.stateHash()]).toEqual([2, stateHash]);
    await store.transact(() => undefined, { evenEmpty: true });
    expect(store.stateHash()).toBe(stateHash);
    await store.close();
    await using changed = await openStore({ ...program, projections: [takings('id')], log });
    expect(changed.now().takings.get('a')?.total).toBe(1);
  });

  it('are rebuilt if their schema shows that a source is migrated now', async () => {
    const options = { ...program, projections: projections.sums, migrate };
    const snapshot = await snapshotOf('sums');
    await using store = await openStore({ ...options, log: copyOf('sums') });
    const restored = createStore(options);
    await restored.restore(snapshot);
    for (const one of [store, restored, createStore({ ...options, snapshot })])
      expect(one.now().takings.get('a')?.total).toBe(500);
  });

  it('are rebuilt once if their measures have counted nulls', async () => {
    const log = copyOf('nulls');
    for (let n = 0; n < 2; n++) {
      await using store = await openStore({ ...program, projections: projections.nulls, log });
      const { films, hours } = store.now();
      expect([films.get('a'), hours.get(0)]).toMatchObject([
        { mean: 4, low: 4 },
        { mean: 4, low: 4 },
      ]);
      expect(store.head).toBe(4);
      store.check();
    }
  });

  it('are reported as stale if their measures counted nulls and they cannot be rebuilt', async () => {
    const onError = vi.fn<(error: unknown) => void>();
    const snapshot = await snapshotOf('nulls');
    const store = createStore({ ...program, projections: projections.nulls, snapshot, onError });
    expect([store.now().films.get('a')?.mean, store.now().hours.get(0)?.mean]).toEqual([4, 2]);
    const reported = { code: 'ProjectionStale', projection: 'hours', message: expect.stringContaining('skip nulls') };
    expect(onError.mock.calls).toMatchObject([[reported]]);
  });
});

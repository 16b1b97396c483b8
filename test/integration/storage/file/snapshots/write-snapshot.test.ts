import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, readSnapshot, table } from '../../../../../src/entries/index.js';
import { writeSnapshot } from '../../../../../src/entries/log-file.js';
import { suiteFolder } from '../../../../support/folders/temporary-folders.js';

const tables = { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const dir = suiteFolder();

describe('writeSnapshot', () => {
  it('replaces an existing file, and leaves no temporary file', async () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.items.insert({ id: 'a' }));
    const path = join(dir, 'state.avro');
    writeFileSync(path, 'old content');
    await writeSnapshot(path, store.snapshot());
    expect(readdirSync(dir)).toEqual(['state.avro']);
    const again = createStore({ tables, snapshot: await readSnapshot(readFileSync(path)) });
    expect(again.now().items.get('a')).toEqual({ id: 'a' });
    expect(store.holders()).toEqual([]);
  });

  it('closes the snapshot and removes its temporary file if it fails', async () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.items.insert({ id: 'a' }));
    await expect(writeSnapshot(join(dir, 'nowhere/state.avro'), store.snapshot())).rejects.toMatchObject({
      code: 'LogRefused',
      cause: { code: 'ENOENT' },
    });
    expect(store.holders()).toEqual([]);
    mkdirSync(join(dir, 'folder'));
    await expect(writeSnapshot(join(dir, 'folder'), store.snapshot())).rejects.toMatchObject({ code: 'LogRefused' });
    expect(readdirSync(dir).filter((name) => name.endsWith('.tmp'))).toEqual([]);
  });

  it('can write to the same path twice at the same time: the file is one of the two snapshots', async () => {
    const path = join(dir, 'twice.avro');
    const store = createStore({ tables });
    store.transact((tx) => tx.items.insert({ id: 't1' }));
    const first = store.snapshot();
    store.transact((tx) => tx.items.insert({ id: 't2' }));
    const second = store.snapshot();
    await Promise.all([writeSnapshot(path, first), writeSnapshot(path, second)]);
    const { offset, rows } = await readSnapshot(readFileSync(path));
    expect([1, 2]).toContain(offset);
    expect(rows).toBe(offset);
    expect(readdirSync(dir).filter((name) => name.startsWith('twice'))).toEqual(['twice.avro']);
  });
});

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { json } from 'memoir';
import { avro } from 'memoir/avro';
import { describe, expect, it } from 'vitest';

import {
  applyNext,
  createMachine,
  describeFolder,
  openFolder,
  type RecordedMachine,
} from '../../compatibility/golden/generators/releases/outcomes.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

describe.each([avro, json])('the outcomes that 0.13 has stored as $name', (codec) => {
  const golden = join(root, 'test/compatibility/golden/outcomes-1f6edc7', codec.name);
  const { entries, snapshotIndex } = JSON.parse(readFileSync(join(golden, 'machine.json'), 'utf8')) as RecordedMachine;

  it.each([0, snapshotIndex])('are the answers and hashes of a machine that starts at entry %i', async (index) => {
    using machine = createMachine(codec);
    if (index > 0) await machine.restore(new Uint8Array(readFileSync(join(golden, 'machine.avro'))));
    for (const entry of entries.slice(index))
      expect(applyNext(machine, Buffer.from(entry.data, 'base64'))).toEqual(entry);
  });

  it('are the batches and rows of a folder, which passes its check', async () => {
    const dir = testFolder();
    cpSync(join(golden, 'folder'), dir, { recursive: true });
    const errors: unknown[] = [];
    await using store = await openFolder(dir, codec, (error) => void errors.push(error));
    // A read now has the key that the codec of a shipment requires.
    expect((await describeFolder(store)).replaceAll(', note: undefined', '')).toBe(
      readFileSync(join(golden, 'folder.txt'), 'utf8'),
    );
    store.check();
    expect(await store.run('move', { sku: 'c', qty: 5 }, { id: 'move' })).toMatchObject({ repeated: true });
    expect(await store.run('view', 'manual')).toMatchObject({ value: 5 });
    expect(errors).toEqual([]);
  });
});

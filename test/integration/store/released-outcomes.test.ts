import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { json, type ByteCodec } from 'memoir';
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

const goldenOf = (commit: string, codec: ByteCodec) =>
  join(root, `test/compatibility/golden/outcomes-${commit}`, codec.name);

describe.each(
  [avro, json].flatMap((codec) => [
    { release: '0.13', commit: '1f6edc7', codec },
    { release: '0.14', commit: 'bb1e1b1', codec },
  ]),
)('the entries that $release has stored as $codec.name', ({ commit, codec }) => {
  const golden = goldenOf(commit, codec);
  const { entries, snapshotIndex } = JSON.parse(readFileSync(join(golden, 'machine.json'), 'utf8')) as RecordedMachine;

  it.each([0, snapshotIndex])('keep their answers and hashes in a machine that starts at entry %i', async (index) => {
    using machine = createMachine(codec);
    if (index > 0) await machine.restore(new Uint8Array(readFileSync(join(golden, 'machine.avro'))));
    for (const entry of entries.slice(index))
      expect(applyNext(machine, Buffer.from(entry.data, 'base64'))).toEqual(entry);
  });
});

describe.each([avro, json])('the outcomes that 0.13 has stored as $name', (codec) => {
  const golden = goldenOf('1f6edc7', codec);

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

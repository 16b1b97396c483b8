// Folders of 0.14 with packed entries, and with each record that it keeps about a projection.
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { createStore, json } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import {
  definitionsOf,
  describeDocuments,
  edit,
  openDocuments,
  type Documents,
  type Release,
} from '../../compatibility/golden/generators/releases/documents.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const golden = join(root, 'test/compatibility/golden/documents-bb1e1b1');

function copyOf(name: string): string {
  const dir = testFolder();
  cpSync(join(golden, name), dir, { recursive: true });
  return dir;
}

/** The rows of the projections that fold events. */
function foldedRows(store: Pick<Documents, 'read'>) {
  return store.read((db) => [[...db.words.scan()], [...db.longest.scan()], [...db.total.scan()]]);
}

/** The same rows in a new store with that number of edits. */
async function expectedRows(edits: number, release?: Release) {
  const store = createStore(definitionsOf(release)) as unknown as Documents;
  await edit(store, edits);
  return foldedRows(store);
}

describe.each([
  { name: 'packed-avro', codec: avro, edits: 33 },
  { name: 'packed-json', codec: json, edits: 33 },
  { name: 'compacted', codec: avro, edits: 45 },
  { name: 'long', codec: avro, edits: 36 },
])('the folder $name', ({ name, codec, edits }) => {
  it('has all its batches and states, and is continued across a snapshot', async () => {
    const dir = copyOf(name);
    expect((await fileLog({ dir, codec }).verify()).isWhole).toBe(true);
    const description = readFileSync(join(golden, `${name}.txt`), 'utf8');
    const head = Number.parseInt(description.trimEnd().split('\n').at(-1)!, 10);
    await using store = await openDocuments(dir, codec);
    expect(await describeDocuments(store, head)).toBe(description);

    await edit(store, 4);
    await store.saveSnapshot();
    await edit(store, 4);
    const [written, writtenHead] = [await describeDocuments(store), store.head];
    await store.close();
    await using again = await openDocuments(dir, codec);
    expect(await describeDocuments(again, writtenHead)).toBe(written);
    expect(foldedRows(again)).toEqual(await expectedRows(edits + 8));
    again.check({ report: true });
    expect([...store.errors, ...again.errors]).toEqual([]);
  });
});

it.each([avro, json])('has no whole row after a snapshot, so those batches need earlier ones: $name', async (codec) => {
  const dir = copyOf(`packed-${codec.name}`);
  const segment = readFileSync(join(dir, 'log-0000000000000001.avro'));
  await using store = await openDocuments(dir, codec);
  const { text } = store.now().documents.getOrThrow(1);
  const unchanged = text.split('#').toSorted((a, b) => b.length - a.length)[0]!;
  // Once for the insertion, and once for the first update. The first snapshot follows the fourth version.
  expect(segment.toString('latin1').split(unchanged).length - 1).toBe(2);
});

it('keeps the rows of a rebuild, and those that `keepRows` has accepted', async () => {
  await using store = await openDocuments(copyOf('rebuilt'), avro, { version: 2, factor: 100, keepRows: true });
  expect(await describeDocuments(store, 19)).toBe(readFileSync(join(golden, 'rebuilt.txt'), 'utf8'));
  expect(store.errors).toEqual([]);
});

it.each([1, 10])('repairs the rows that two folds have written, with the fold of factor %i', async (factor) => {
  await using store = await openDocuments(copyOf('mixed'), avro, { factor });
  expect(foldedRows(store)).toEqual(await expectedRows(12, { factor }));
});

it('refuses a pipeline with hidden state, until the pipeline is corrected', async () => {
  const dir = copyOf('hidden');
  await expect(openDocuments(dir, avro, { hidesState: true })).rejects.toMatchObject({ reason: 'HiddenState' });
  await using corrected = await openDocuments(dir, avro);
  expect(foldedRows(corrected)).toEqual(await expectedRows(3));
});

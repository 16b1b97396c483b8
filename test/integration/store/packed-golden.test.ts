import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import avsc from 'avsc';
import { describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { json, openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { documentOptions, editedInMemory, editUpTo } from '../../support/logs/edited-documents.js';
import { root } from '../../support/repository/repository.js';

const golden = join(root, 'test/compatibility/golden');
const LAST = 30;

describe.each([avro, json])('a packed folder with rows as $name', (codec) => {
  it.each([
    ['packed-10', [0, 1, 2]],
    ['packed-11', [0, 2]],
  ])('is read and continued: %s', async (name, ids) => {
    const dir = testFolder();
    cpSync(join(golden, name, codec.name), dir, { recursive: true });
    const log = fileLog({ dir, codec });
    expect((await log.verify()).isWhole).toBe(true);
    await using store = await openStore({ ...documentOptions, log });
    const expected = editedInMemory(LAST);
    for (const id of ids) {
      const versions = await store.history('documents', id);
      expect(versions.map(({ after }) => after)).toEqual(expected.history('documents', id).map(({ after }) => after));
    }
    await editUpTo(store, LAST + 9);
    store.check();
  });
});

interface Edit {
  readonly keep: number;
  readonly drop: number;
  readonly insert: Buffer;
}
interface Item {
  readonly base: number;
  readonly size: number;
  readonly after: readonly Edit[];
  readonly before: readonly Edit[];
}
interface Entry {
  readonly offset: number;
  readonly length: Buffer;
  readonly changes: readonly Readonly<Record<string, Item>>[];
}

function edited(source: Buffer, edits: readonly Edit[]): Buffer {
  let at = 0;
  const parts = edits.flatMap(({ keep, drop, insert }) => {
    at += keep + drop;
    return [source.subarray(at - drop - keep, at - drop), insert];
  });
  return Buffer.concat([...parts, source.subarray(at)]);
}

it('lets another Avro library restore the rows as format.md says', async () => {
  const dir = join(golden, 'packed-10', 'avro');
  const path = join(
    dir,
    readdirSync(dir).find((name) => name.startsWith('log-'))!,
  );
  const file = readFileSync(path);
  const registry: Record<string, avsc.Type> = {};
  const parseHook = (schema: unknown) => avsc.Type.forSchema(schema as never, { registry, wrapUnions: true });
  const entries = (await avsc.createFileDecoder(path, { parseHook }).toArray()) as Entry[];
  const headerEnd = file.indexOf(file.subarray(-16)) + 16;
  const Row = registry['memoir.Row_documents']!;
  const expected = editedInMemory(LAST);
  let patches = 0;
  for (const entry of entries.slice(1)) {
    const update = entry.changes[1]!['memoir.Update_documents'];
    const patch = entry.changes[1]!['memoir.Patch'];
    const start = patch && patch.base + (patch.base < 0 ? frameOf(file, entry) : headerEnd);
    const after = patch ? edited(file.subarray(start, start! + patch.size), patch.after) : Row.toBuffer(update!.after);
    const rows = [edited(after, (patch ?? update)!.before), after].map((bytes) => ({
      ...(Row.fromBuffer(bytes) as { row: object }).row,
    }));
    const [change] = expected.batch(entry.offset).changes;
    expect(rows).toEqual([change!.before, change!.after]);
    if (patch) patches++;
  }
  expect([entries.length, patches > LAST / 2]).toEqual([LAST, true]);
});

/** A frame begins with its length and its offset. */
function frameOf(file: Buffer, { length, offset }: Entry): number {
  return file.indexOf(Buffer.concat([length, avsc.Type.forSchema('long').toBuffer(offset)]));
}

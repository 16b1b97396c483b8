import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { createStore, openStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { avro } from '../../../../src/entries/avro.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const tasks = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ task: t.string, at: t.Int, text: t.string }), { primaryKey: ['task', 'at'] });

let dir: string;
beforeEach(() => void (dir = testFolder()));

const stored = (batches = 1) => ({ log: fileLog({ dir, keep: { batches } }), retain: { batches } });
/** A program that knows both tables, and one that knows only `tasks`. */
const openNewer = (more = {}) => openStore({ tables: { tasks, notes }, ...stored(), stateHash: true, ...more });
const openOlder = (more = {}) => openStore({ tables: { tasks }, ...stored(), stateHash: true, ...more });
const readAvro = (bytes: Uint8Array) => readSnapshot(bytes, { codec: avro });
const note = (at: number, text = `note ${at}`) => ({ task: 't1', at, text });

/** Writes notes 1 to 3, saves a snapshot after the first one, and deletes the second one. */
async function writeNotes(): Promise<void> {
  const store = await openNewer();
  await store.transact((tx) => tx.notes.insert(note(1)));
  await store.saveSnapshot();
  await store.transact((tx) => [
    tx.notes.insert(note(3)),
    tx.notes.insert(note(2)),
    tx.tasks.insert({ id: 't1', n: 1 }),
  ]);
  await store.transact((tx) => [tx.notes.delete(['t1', 2]), tx.notes.put(note(1, 'changed'))]);
  await store.close();
}

/** An older program writes tasks, and saves snapshots until the log no longer has the batches with notes. */
async function runOlder(more = {}): Promise<void> {
  const store = await openOlder(more);
  for (let n = 0; n < 3; n++) {
    await store.transact((tx) => tx.tasks.put({ id: 't1', n }));
    await store.saveSnapshot();
  }
  expect(store.stateHash()).toBe((await readAvro(await store.snapshot().toBytes())).stateHash);
  store.check();
  await store.close();
}

const notesNow = async () => {
  const store = await openNewer();
  const rows = [...store.now().notes.scan()];
  store.check();
  await store.close();
  return rows;
};

describe('a table that the program does not define', () => {
  it('keeps its rows while the program writes and saves snapshots', async () => {
    await writeNotes();
    await runOlder();
    await runOlder();
    expect(await notesNow()).toEqual([note(1, 'changed'), note(3)]);
  });

  it('is invisible to the program', async () => {
    await writeNotes();
    const store = await openOlder({ ...stored(100) });
    expect(Object.keys(store.stats().tables)).toEqual(['tasks']);
    expect('notes' in store.now()).toBe(false);
    const seen: unknown[] = [];
    store
      .changes({ from: store.retainedFrom })
      .subscribe(({ changes }) => seen.push(...changes.map((change) => change.table)));
    await store.transact((tx) => tx.tasks.delete('t1'));
    expect(new Set(seen)).toEqual(new Set(['tasks']));
    await store.close();
  });

  it('is deleted by the option drop and a snapshot', async () => {
    await writeNotes();
    await runOlder({ drop: ['notes'] });
    expect(await notesNow()).toEqual([]);
  });

  it('cannot be dropped while it is defined', async () => {
    await expect(openNewer({ drop: ['notes'] })).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'drop' });
    await expect(openOlder({ drop: 'notes' })).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'drop' });
  });

  it('is replaced by the rows of a restored snapshot', async () => {
    await writeNotes();
    const bytes = await openNewer().then(async (store) => {
      const made = await store.snapshot().toBytes();
      await store.transact((tx) => tx.notes.insert(note(9)));
      await store.close();
      return made;
    });
    const older = await openOlder();
    await older.restore(bytes);
    await older.close();
    expect(await notesNow()).toEqual([note(1, 'changed'), note(3)]);

    const inMemory = createStore({ tables: { tasks }, snapshot: await readAvro(bytes) });
    inMemory.transact((tx) => tx.tasks.delete('t1'));
    const again = await readSnapshot(await inMemory.snapshot().toBytes());
    expect(createStore({ tables: { tasks, notes }, snapshot: again }).now().notes.size).toBe(2);
  });

  it('is included in the snapshots and state hashes of a read-only store', async () => {
    await writeNotes();
    const writer = await openNewer();
    const reader = await openOlder({ readOnly: true });
    const { offset } = await writer.transact((tx) => [tx.notes.insert(note(4)), tx.notes.delete(['t1', 1])]);
    await reader.waitFor(offset);
    expect(reader.stateHash()).toBe(writer.stateHash());
    const read = await readAvro(await reader.snapshot().toBytes());
    expect([read.rows, read.stateHash]).toEqual([3, writer.stateHash()]);
    await reader.close();
    await writer.close();
  });

  it('regains its rows when it is added to the running store', async () => {
    await writeNotes();
    const store = (await openOlder()).addTable('notes', notes);
    await store.transact((tx) => tx.notes.insert(note(5)));
    expect(store.now().notes.size).toBe(3);
    store.check();
    await store.saveSnapshot();
    await store.close();
    expect(await notesNow()).toEqual([note(1, 'changed'), note(3), note(5)]);
  });

  it('can get new fields after the last snapshot', async () => {
    await writeNotes();
    const Note = t.intersection([
      t.strict({ task: t.string, at: t.Int, level: t.number }),
      t.partial({ text: t.string }),
    ]);
    const wider = table(Note, { primaryKey: ['task', 'at'], fields: { level: { default: 0 } } });
    const openNewest = () => openStore({ tables: { tasks, notes: wider }, ...stored() });
    const newest = await openNewest();
    await newest.transact((tx) => tx.notes.insert({ task: 't1', at: 7, level: 5 }));
    await newest.close();
    await runOlder();
    const again = await openNewest();
    expect([...again.now().notes.scan()]).toEqual([
      { ...note(1, 'changed'), level: 0 },
      { ...note(3), level: 0 },
      { task: 't1', at: 7, level: 5 },
    ]);
    await again.close();
  });
});

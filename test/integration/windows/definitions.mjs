import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';

export const tables = { notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

/** Segments are small, and old batches are only in files, so that all work opens several of them. */
export function openNotes(dir, { takeOver = false, ...options } = {}) {
  const log = fileLog({ dir, takeOver, segmentBytes: 16_384 });
  return openStore({ tables, log, keep: { batches: 2 }, retain: 'all', ...options });
}

export function addNote(store, id) {
  return store.transact((tx) => void tx.notes.insert({ id, text: `text of ${id}.`.padEnd(2000) }));
}

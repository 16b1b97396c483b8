// A store whose transactions make small changes to large rows, so that a folder packs them.
import * as t from 'io-ts';
import { createStore, event, table, type Transaction } from 'memoir';

import { TestRandom } from '../random/test-random.js';

const Document = t.strict({ id: t.number, views: t.number, text: t.string });
export const documentOptions = {
  tables: {
    documents: table(Document, { primaryKey: 'id' }),
    notes: table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' }),
  },
  events: { Edited: event(t.strict({ id: t.number }), { personal: [] }) },
};
type Tx = Transaction<typeof documentOptions.tables, typeof documentOptions.events>;

export const DOCUMENTS = 3;

export function randomText(seed: number, length: number): string {
  const random = new TestRandom(seed);
  return Array.from({ length }, () => 'abcdefghijklmnopqrstuvwxyz  '[random.below(28)]).join('');
}

/** The transaction for an offset. The first inserts the documents, and each later one edits a document. */
export function editAt(offset: number, length = 2000): (tx: Tx) => void {
  return (tx) => {
    if (offset === 1) {
      for (let id = 0; id < DOCUMENTS; id++) tx.documents.insert({ id, views: 0, text: randomText(id + 1, length) });
      return;
    }
    const { id, views, text } = tx.documents.getOrThrow(offset % DOCUMENTS);
    const at = (offset * 7919) % text.length;
    tx.documents.update(id, { views: views + 1, text: `${text.slice(0, at)}<${offset}>${text.slice(at + 1)}` });
    if (offset % 5 === 0) tx.notes.insert({ id: offset, text: 'a note' });
    tx.emit('Edited', { id }, { stream: `document-${id}` });
  };
}

interface Writable {
  readonly head: number;
  transact(body: (tx: Tx) => void): unknown;
}

/** Writes up to an offset. Three transactions at a time share a block. */
export async function editUpTo(store: Writable, last: number, length?: number): Promise<void> {
  while (store.head < last) {
    const { head } = store;
    const offsets = [1, 2, 3].map((i) => head + i).filter((offset) => offset <= last);
    await Promise.all(offsets.map((offset) => Promise.resolve(store.transact(editAt(offset, length)))));
  }
}

/** A store in memory with the same transactions. */
export function editedInMemory(last: number, length?: number) {
  const store = createStore(documentOptions);
  for (let offset = 1; offset <= last; offset++) store.transact(editAt(offset, length));
  return store;
}

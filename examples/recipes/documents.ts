/** Edits of a long text, each of which writes one short row. See examples/recipes/documents.md. */
import { createStore, type MemoirError } from 'memoir';

import { content, events, tables, textOf, type Edit } from './chunked-text.ts';

// A real program opens the store from a log, with `openStore`.
const store = createStore({ tables, events, projections: [content] });

/** @param revision the number of edits in the text that the user saw */
function save(edit: Edit, revision: number) {
  const stream = `doc-${edit.doc}`;
  return store.transact((tx) => tx.emit('Edited', edit, { stream }), { expect: { stream, is: revision } });
}

const read = (doc: string, db = store.now()) => textOf(db.chunks.scan({ prefix: [doc] }));

// Try it.
store.transact((tx) => tx.documents.insert({ id: 'novel', title: 'The Shining' }));
const draft = save({ doc: 'novel', at: 0, remove: 0, insert: 'All work and no play. '.repeat(2000) }, 0);
console.log(read('novel').length, store.now().chunks.size); // 44000 88

const { offset } = save({ doc: 'novel', at: 4, remove: 4, insert: 'fun' }, 1);
console.log(store.batch(offset).changes.length); // 1
console.log(read('novel').slice(0, 20)); // All fun and no play.
console.log(read('novel', store.asOf(draft.offset)).slice(0, 21)); // All work and no play.

try {
  save({ doc: 'novel', at: 16, remove: 4, insert: 'rest' }, 1);
} catch (error) {
  console.log((error as MemoirError).code); // Conflict
}
store.close();

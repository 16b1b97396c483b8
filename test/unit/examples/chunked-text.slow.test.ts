import { describe, expect, it, onTestFinished } from 'vitest';

import { CHUNK_MAX, content, events, tables, textOf } from '../../../examples/recipes/chunked-text.js';
import { createStore } from '../../../src/entries/index.js';
import { TestRandom } from '../../support/random/test-random.js';

function newStore() {
  const store = createStore({ tables, events, projections: [content] });
  onTestFinished(() => store.close());
  const chunksOf = (doc: string) => [...store.now().chunks.scan({ prefix: [doc] })];
  const edit = (doc: string, at: number, remove: number, insert: string) =>
    store.transact((tx) => tx.emit('Edited', { doc, at, remove, insert }, { stream: `doc-${doc}` }));
  return { store, chunksOf, edit, read: (doc: string) => textOf(chunksOf(doc)) };
}

const LETTERS = ['a', 'b', 'é', '語', '😀', '🎉'];

/** Mostly a few characters, and sometimes several chunks. */
const lengthFrom = (random: TestRandom): number => random.below(random.bool(0.2) ? 4 * CHUNK_MAX : 4);

describe('a text in chunks', () => {
  it.each([1, 2, 3])('equals a plain string after random edits, with the seed %i', (seed) => {
    const { store, chunksOf, edit, read } = newStore();
    const random = new TestRandom(seed);
    const texts = { one: '', two: '' };
    const seen = { refused: 0, acrossChunks: 0 };
    for (let i = 0; i < 200; i++) {
      const doc = random.bool(0.8) ? 'one' : 'two';
      const text = texts[doc];
      const chunks = chunksOf(doc);
      const boundary = chunks.length === 0 ? 0 : text.indexOf(chunks[random.below(chunks.length)]!.text);
      const at = random.bool(0.4) ? Math.max(0, boundary - random.below(3)) : random.below(text.length + 1);
      const remove = Math.min(lengthFrom(random), text.length - at);
      const insert = Array.from({ length: lengthFrom(random) }, () => LETTERS[random.below(LETTERS.length)]).join('');
      const edited = text.slice(0, at) + insert + text.slice(at + remove);
      // Of the edits within a document, only those are refused that leave half of a surrogate pair.
      const outcome = codeOf(() => edit(doc, at, remove, insert));
      expect(outcome).toBe(edited.isWellFormed() ? undefined : 'ProjectionFailed');
      if (outcome === undefined) texts[doc] = edited;
      else seen.refused++;
      if (outcome === undefined && at < boundary && boundary < at + remove) seen.acrossChunks++;

      expect(read(doc)).toBe(texts[doc]);
      const now = chunksOf(doc);
      expect(now.reduce((sum, chunk) => sum + chunk.text.length, 0)).toBe(texts[doc].length);
      expect(now.filter((chunk) => Array.from(chunk.text).length > CHUNK_MAX)).toEqual([]);
      expect(now.filter((chunk) => chunk.next !== null && chunk.text.length < CHUNK_MAX / 4)).toEqual([]);
    }
    expect(Math.min(seen.refused, seen.acrossChunks)).toBeGreaterThan(5);
    store.check();
  });

  it('writes one row for a typed character, and two if the chunk is full', () => {
    const { store, edit } = newStore();
    edit('one', 0, 0, 'a'.repeat(10 * CHUNK_MAX));
    const rows = [0, 1, 2].map((i) => store.batch(edit('one', 700 + i, 0, 'b').offset).changes.length);
    expect(rows).toEqual([2, 1, 1]);
  });

  it('can be emptied and filled again', () => {
    const { chunksOf, edit, read } = newStore();
    edit('one', 0, 0, 'a'.repeat(3 * CHUNK_MAX));
    edit('one', 0, 3 * CHUNK_MAX, '');
    expect(chunksOf('one')).toEqual([{ doc: 'one', id: 0, next: null, text: '' }]);
    edit('one', 0, 0, 'b');
    expect(read('one')).toBe('b');
  });

  it.each([
    [4, 0],
    [2, 2],
  ])('refuses an edit after its end, at %i', (at, remove) => {
    const { store, edit } = newStore();
    edit('one', 0, 0, 'abc');
    expect([codeOf(() => edit('one', at, remove, 'x')), store.head]).toEqual(['ProjectionFailed', 1]);
  });

  it('is erased with its document, also from the past', async () => {
    const { store, edit, read } = newStore();
    for (const id of ['one', 'two']) {
      store.transact((tx) => tx.documents.insert({ id, title: id }));
      edit(id, 0, 0, `the secret of ${id}. `.repeat(100));
      edit(id, 4, 6, 'story');
    }
    const kept = read('two');
    const receipt = await store.erase(
      { table: 'documents', key: 'one' },
      { eraseIn: [{ place: 'all:streams', by: 'doc' }] },
    );
    const inserts = [2, 3].map((offset) => store.batch(offset).events[0]!.data.insert);
    expect([receipt.isFound, read('one'), inserts, read('two')]).toEqual([true, '', ['', ''], kept]);
    using past = store.asOf(store.head - 1);
    expect(['one', 'two'].map((doc) => textOf([...past.chunks.scan({ prefix: [doc] })]))).toEqual(['', kept]);
  });
});

function codeOf(work: () => unknown): unknown {
  try {
    work();
    return undefined;
  } catch (error) {
    return (error as { code?: unknown }).code ?? error;
  }
}

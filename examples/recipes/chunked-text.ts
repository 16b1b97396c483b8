/** Texts whose edits are events, and whose content is a list of short rows. See examples/recipes/documents.md. */
import { event, projection, table } from 'memoir';
import * as z from 'zod';

/** The most code points in a chunk. */
export const CHUNK_MAX = 500;
/** An edit that leaves a shorter chunk merges it with the next one. */
const CHUNK_MIN = CHUNK_MAX / 4;

// Replaces `remove` characters at the index `at`. Both count UTF-16 code units, as JavaScript's strings do.
const Edit = z.object({ doc: z.string(), at: z.int().min(0), remove: z.int().min(0), insert: z.string() });
// A document's first chunk has the id 0, and each chunk names the next.
const Chunk = z.object({ doc: z.string(), id: z.int(), next: z.int().nullable(), text: z.string() });
export type Edit = z.infer<typeof Edit>;
type Chunk = z.infer<typeof Chunk>;

export const tables = { documents: table(z.object({ id: z.string(), title: z.string() }), { primaryKey: 'id' }) };
const personal = { table: 'documents', key: 'doc', fields: { at: 0, remove: 0, insert: '' } } as const;
export const events = { Edited: event(Edit, { personal }) };

export const content = projection({
  name: 'content',
  version: 1,
  events,
  tables: { chunks: table(Chunk, { primaryKey: ['doc', 'id'] }) },
  on: {
    Edited(tx, { data: edit }) {
      const { written, deleted } = applyEdit(inOrder(tx.chunks.scan({ prefix: [edit.doc] })), edit);
      for (const chunk of written) tx.chunks.put(chunk);
      for (const { doc, id } of deleted) tx.chunks.delete([doc, id]);
    },
  },
});

/** The text of a document, from its chunks in any order. */
export function textOf(chunks: Iterable<Chunk>): string {
  const texts = inOrder(chunks).map(({ text }) => text);
  return texts.join('');
}

function inOrder(chunks: Iterable<Chunk>): Chunk[] {
  const byId = new Map<number | null, Chunk>(Array.from(chunks, (chunk) => [chunk.id, chunk]));
  const ordered: Chunk[] = [];
  for (let chunk = byId.get(0); chunk !== undefined; chunk = byId.get(chunk.next)) ordered.push(chunk);
  return ordered;
}

/** Joins the chunks that an edit touches, edits their text, and splits it again. */
function applyEdit(stored: readonly Chunk[], { doc, at, remove, insert }: Edit) {
  const chunks = stored.length > 0 ? stored : [{ doc, id: 0, next: null, text: '' }];
  let first = 0;
  let start = at; // relative to the first touched chunk
  while (first < chunks.length - 1 && start > chunks[first]!.text.length) start -= chunks[first++]!.text.length;

  const touched: Chunk[] = [];
  let old = '';
  for (const chunk of chunks.slice(first)) {
    touched.push(chunk);
    old += chunk.text;
    if (old.length >= start + remove && old.length - remove + insert.length >= CHUNK_MIN) break;
  }
  if (start + remove > old.length) throw new RangeError(`the edit ends at ${at + remove}, after the end of ${doc}`);
  const texts = split(old.slice(0, start) + insert + old.slice(start + remove));

  // The first touched chunk keeps its id, so the chunk before it does not change.
  let lastId = chunks.reduce((max, { id }) => Math.max(max, id), 0);
  const ids = texts.map((_, i) => touched[i]?.id ?? ++lastId);
  const written = texts.map((text, i) => ({ doc, id: ids[i]!, next: ids[i + 1] ?? touched.at(-1)!.next, text }));
  return { written, deleted: touched.slice(texts.length) };
}

/** Splits a text into equal parts. It counts code points, because a row cannot hold half of a surrogate pair. */
function split(text: string): string[] {
  const points = Array.from(text);
  const count = Math.max(1, Math.ceil(points.length / CHUNK_MAX));
  const startOf = (i: number) => Math.floor((i * points.length) / count);
  return Array.from({ length: count }, (_, i) => points.slice(startOf(i), startOf(i + 1)).join(''));
}

/** The program of `documents-bb1e1b1`: large rows with small updates, and a projection of each kind. */
import { hash } from 'node:crypto';
import { inspect } from 'node:util';

import * as t from 'io-ts';
import { openStore, projection, table, type ByteCodec } from 'memoir';
import { count, groupBy, pipeline, put, scanBy, sum } from 'memoir/folds';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import { map, scan } from 'rxjs';

const Edit = t.strict({ id: t.number, words: t.number });
const events = { Edited: Edit };
const documents = table(t.strict({ id: t.number, shelf: t.number, views: t.number, text: t.string }), {
  primaryKey: 'id',
});
const byId = () => table(Edit, { primaryKey: 'id' });

/** What differs between the releases of the program. */
export interface Release {
  /** The version of `words`. */
  readonly version?: number;
  /** `words` multiplies by it. */
  readonly factor?: number;
  readonly keepRows?: boolean;
  /** True if `total` keeps its state in a plain operator of RxJS. */
  readonly hidesState?: boolean;
}

const wordsOf = ({ version = 1, factor = 1, keepRows = false }: Release) =>
  projection({
    name: 'words',
    version,
    keepRows,
    events,
    tables: { words: byId() },
    on: {
      Edited: (tx, { data: { id, words } }) =>
        void tx.words.put({ id, words: (tx.words.get(id)?.words ?? 0) + factor * words }),
    },
  });

const shelves = groupBy({
  name: 'shelves',
  of: { documents },
  by: 'shelf',
  measures: { documents: count(), views: sum('views') },
});

const longest = pipeline({
  name: 'longest',
  events,
  tables: { longest: byId() },
  pipe: ({ events: all, saved }) =>
    all.pipe(
      scanBy(
        saved.longest,
        ({ data }) => data.id,
        (row, { data }) => ({ id: data.id, words: Math.max(row?.words ?? 0, data.words) }),
      ),
    ),
});

const add = (total: number, words: number) => total + words;

const totalOf = ({ hidesState = false }: Release) =>
  pipeline({
    name: 'total',
    events,
    tables: { total: byId() },
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        map(({ data }) => data.words),
        hidesState ? scan(add, 0) : durable.scan('sum', add, 0),
        map((words) => put(saved.total, { id: 0, words })),
      ),
  });

export const definitionsOf = (release: Release = {}) =>
  ({
    tables: { documents },
    events,
    projections: [wordsOf(release), shelves, longest, totalOf(release)],
    stateHash: true,
    clock: () => 1_700_000_000_000,
  }) as const;

export function openDocuments(dir: string, codec: ByteCodec, release?: Release, log?: Partial<FileLogOptions>) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  return openStore({ ...definitionsOf(release), log: fileLog({ dir, codec, ...log }), onError }).then((store) =>
    Object.assign(store, { errors }),
  );
}
export type Documents = Awaited<ReturnType<typeof openDocuments>>;

const firstText = (id: number) => Array.from({ length: 12 }, (_, i) => hash('sha256', `${id} ${i}`)).join(' ');

/** Each transaction changes a few bytes of one of three documents. Three transactions at a time share a block. */
export async function edit(store: Pick<Documents, 'transact'>, times: number): Promise<void> {
  const editOne = () =>
    store.transact((tx) => {
      const n = tx.nextId('edits');
      const id = n % 3;
      const { views, text } = tx.documents.get(id) ?? { views: 0, text: firstText(id) };
      const at = (n * 7919) % text.length;
      tx.documents.put({ id, shelf: id % 2, views: views + 1, text: `${text.slice(0, at)}#${text.slice(at + 1)}` });
      tx.emit('Edited', { id, words: n % 7 }, { stream: `document-${id}` });
    });
  for (let left = times; left > 0; left -= 3) await Promise.all(Array.from({ length: Math.min(3, left) }, editOne));
}

const text = (value: unknown): string =>
  inspect(value, { depth: Infinity, maxStringLength: Infinity, breakLength: Infinity, sorted: true });
const digest = (value: unknown): string => hash('sha256', text(value)).slice(0, 16);

/** The current rows of the projections, and digests of each batch up to `head` and of the documents after it. */
export async function describeDocuments(store: Documents, head = store.head): Promise<string> {
  const db = store.now();
  const scans = [db.words.scan(), db.shelves.scan(), db.longest.scan(), db.total.scan()];
  const lines = scans.map((rows) => text([...rows]));
  for (let offset = store.retainedFrom; offset <= head; offset++) {
    using view = await store.asOf(offset);
    lines.push(`${offset} ${digest(await store.batch(offset))} ${digest([...view.documents.scan()])}`);
  }
  return `${lines.join('\n')}\n`;
}

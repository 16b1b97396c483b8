// Runs a scenario that fills a heap of 128 MB unless memoir bounds it, and prints the reasons of its warnings.
import * as t from 'io-ts';
import * as z from 'zod';

import { tables as starterTables } from '../../../cli/starter/schema.js';
import { createStore as createCoreStore, type CoreStore } from '../../../src/entries/core.js';
import {
  createStore,
  openStore,
  projection,
  table,
  type DurableStore,
  type MemoirError,
  type Transaction,
} from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';

const [scenario, dir] = process.argv.slice(2) as [string, string];
const Doc = t.strict({ id: t.number, views: t.number, body: t.string });
const tables = { docs: table(Doc, { primaryKey: 'id' }), users: table(Doc, { primaryKey: 'id' }) };
const reasons = new Set<unknown>();
const options = { tables, onError: (error: unknown) => void reasons.add((error as MemoirError).reason) };
const doc = (id: number, revision: number, bytes = 50_000) => ({
  id,
  views: 0,
  body: Buffer.alloc(bytes, `${revision} `).toString(),
});
const open = () => openStore({ ...options, log: fileLog({ dir, fsync: 'never' }) });

/** Data of the program, which leaves less of the heap for a scenario to fill. */
const held: unknown[] = [];
const hold = (count: number) => held.push(Array.from({ length: count }, (_, i) => doc(i, i, 88_000)));

/** Puts rows that share one text, and would each take 50,000 characters after a restart. */
async function putShared(store: DurableStore<typeof tables>, count: number, character = 'a'): Promise<void> {
  const shared = { ...doc(0, 0), body: character.repeat(50_000) };
  for (let id = 0; id < count; id++) await store.transact((tx) => tx.docs.put({ ...shared, id }));
}

/** Writes until the store refuses, three times over, and compacts it each time. */
function fillAndCompact(store: Pick<CoreStore<typeof tables>, 'transact' | 'compact' | 'retainedFrom' | 'head'>): void {
  for (let round = 0; round < 3; round++) {
    const first = store.head + 1;
    try {
      for (;;) store.transact((tx) => tx.docs.put(doc(1, store.head)));
    } catch (error) {
      reasons.add((error as MemoirError).code);
    }
    reasons.add(store.retainedFrom === first ? 'no batch lost' : 'batches lost');
    if (round > 0) reasons.add(store.head - first > 500 ? 'recovered' : 'refused early');
    store.compact(store.head + 1);
  }
}

/** A short part of a new text of 200 kB, as a program finds it in a page. */
function titleOf(id: number, length = 30): string {
  const page = Buffer.from(`<title>${`Page ${id}`.padEnd(length, '.')}</title>${'x'.repeat(200_000)}`).toString();
  return /<title>(.*?)<\/title>/.exec(page)![1]!;
}

const growing = { ...options, events: { Saved: Doc } };
type GrowingTx = Transaction<typeof tables, typeof growing.events>;

const GROWTH: Record<string, (tx: GrowingTx, i: number) => unknown> = {
  'large events': (tx, i) => tx.emit('Saved', doc(i, i, 200_000)),
  'small events': (tx, i) => tx.emit('Saved', doc(i, i, 0), { stream: `stream-${i}` }),
  'large rows': (tx, i) => tx.docs.put(doc(i, i, 88_000)),
  'small rows': (tx, i) => tx.docs.put(doc(i, i, 0)),
  names: (tx, i) => tx.nextId(`invoices of ${i}`),
};

/** Writes without end, and then nine tenths of what was accepted, which the store must be able to commit. */
async function outgrowHeap(write: (typeof GROWTH)[string], isDurable: boolean): Promise<void> {
  const log = fileLog({ dir, fsync: 'never' });
  const store: { head: number; transact(body: (tx: GrowingTx) => void): unknown; close(): unknown } = isDurable
    ? await openStore({ ...growing, log })
    : createStore(growing);
  let accepted = 0;
  const untilRefused = (tx: GrowingTx): void => {
    try {
      for (; ; accepted++) write(tx, accepted);
    } catch {
      // The transaction must fail anyway, so that its batch does not depend on the heap.
    }
  };
  await Promise.try(() => store.transact(untilRefused)).catch(options.onError);
  reasons.add(`head ${store.head}`);
  await store.transact((tx) => {
    for (let i = 0; i < 0.9 * accepted; i++) write(tx, i);
  });
  reasons.delete('HeapNearlyFull');
  reasons.add(`head ${store.head}`);
  await store.close();
}

const scenarios: Record<string, () => unknown> = {
  ...Object.fromEntries(
    Object.entries(GROWTH).flatMap(([name, write]) => [
      [`one body with ${name} in memory`, () => outgrowHeap(write, false)],
      [`one body with ${name} on a folder`, () => outgrowHeap(write, true)],
    ]),
  ),
  'short parts of large texts'() {
    const Page = z.object({ url: z.string(), tags: z.array(z.string()), views: z.number() });
    const pages = table(Page, { primaryKey: 'url' });
    const visits = table(z.object({ url: z.string(), at: z.date() }), { primaryKey: ['url', 'at'] });
    const all = { ...tables, pages, visits };
    const store = createStore({ ...growing, tables: all });
    for (let id = 0; id < 800; id++) {
      const write = (tx: Transaction<typeof all, typeof growing.events>): void => {
        tx.docs.insert({ id, views: 0, body: titleOf(id) });
        tx.docs.update(id, { views: 1, body: titleOf(id) });
        tx.pages.put({ url: titleOf(id), tags: [titleOf(-id)], views: 0 });
        tx.visits.put({ url: titleOf(id), at: new Date(0) });
        tx.emit('Saved', { id, views: 0, body: titleOf(id, 500) }, { stream: titleOf(id) });
      };
      store.transact(write, { id: titleOf(id), meta: { title: titleOf(id) } });
    }
  },
  'updates beside the large text of a Zod row'() {
    const docs = table(z.object({ id: z.number(), views: z.number(), body: z.string() }), { primaryKey: 'id' });
    const store = createStore({ ...options, tables: { docs } });
    for (let id = 0; id < 200; id++) store.transact((tx) => tx.docs.put(doc(id, id)));
    for (let views = 1; views < 4000; views++) store.transact((tx) => tx.docs.update(views % 200, { views }));
  },
  'saves without a pause': () => fillAndCompact(createStore(options)),
  'saves to memoir/core': () => fillAndCompact(createCoreStore(options)),
  async 'puts of the same text'() {
    const store = createStore(options);
    for (let views = 0; views < 8000; views++) {
      store.transact((tx) => tx.docs.put({ ...doc(1, 1), views }));
      await new Promise(setImmediate);
    }
    gc!();
    gc!();
    if (process.memoryUsage().arrayBuffers > 2 ** 25) reasons.add('encoded copies');
  },
  'stores that are never closed'() {
    for (let i = 0; i < 400; i++) {
      const store = createStore(options);
      for (let id = 0; id < 10; id++) store.transact((tx) => tx.docs.put(doc(id, i)));
    }
  },
  async 'a growing table'() {
    const store = await open();
    for (let id = 0; reasons.size === 0; id++) await store.transact((tx) => tx.docs.put(doc(id, id)));
    await store.close();
  },
  async 'two stores whose rows share a text'() {
    await using first = await open();
    await using second = await openStore({ ...options, log: fileLog({ dir: `${dir} 2`, fsync: 'never' }) });
    await putShared(first, 1100);
    reasons.add(`${reasons.size} warnings for one`);
    await putShared(second, 1100);
  },
  async 'rows that share a text beyond Latin-1'() {
    await using store = await open();
    await putShared(store, 1100, '’');
  },
  async 'shared rows that no start loads'() {
    await using store = await open();
    await putShared(store, 1100);
    const shared = doc(0, 0);
    const copies = [await store.fork(), await store.fork(), createStore(options)];
    for (const copy of copies)
      for (let id = 0; id < 2200; id++) copy.transact((tx) => tx.docs.put({ ...shared, id, views: 1 }));
  },
  async 'byte arrays that are larger than the heap'() {
    const files = table(z.object({ id: z.int(), parts: z.array(z.instanceof(Uint8Array)) }), { primaryKey: 'id' });
    await using store = await openStore({ ...options, tables: { files }, log: fileLog({ dir, fsync: 'never' }) });
    for (let id = 0; id < 280; id++)
      await store.transact((tx) => tx.files.put({ id, parts: [new Uint8Array(500_000)] }));
  },
  async 'a table of documents that waste a third of each page'() {
    hold(400);
    const store = await open();
    for (let id = 0; reasons.size === 0; id++) await store.transact((tx) => tx.docs.put(doc(id, id, 88_000)));
    await store.close();
  },
  async 'a history that is larger than the heap'() {
    const store = await open();
    for (let i = 0; i < 450; i++) await store.transact((tx) => tx.docs.put(doc(1, i, 88_000)));
    hold(520);
    const refusal = await store.history('docs', 1).catch((error: unknown) => error);
    // The refused result is garbage, although its error is still in use.
    // Pages are small because Node 20, which uses 5 MB more than Node 26, has room for only about 70 changes.
    let count = 0;
    for (let from = 1; from <= 200; from += 25)
      count += (await store.history('docs', 1, { from, to: from + 24 })).length;
    reasons.add(count);
    options.onError(refusal);
    await store.close();
  },
  'the limits of the starter'() {
    // They are for twice this heap. The text takes two bytes per character, and wastes a third of each page.
    const { limits } = createStore({ tables: starterTables }).stats();
    const halves = Object.fromEntries(limits.map(({ unit, limit }) => [unit, limit / 2]));
    const store = createStore({ ...options, limits: halves });
    const body = Buffer.alloc(88_000, 'ж');
    try {
      for (let id = 0; ; id++) store.transact((tx) => tx.docs.put({ id, views: 0, body: body.toString() }));
    } catch (error) {
      options.onError(error);
    }
  },
  async 'a bulk update of half a heap'() {
    const store = await open();
    if (store.head === 0) {
      for (let id = 0; id < 1250; id++) await store.transact((tx) => tx.docs.put(doc(id, id)));
      await store.transact((tx) => [...tx.docs.scan()].forEach(({ id }) => tx.docs.update(id, { views: 1 })));
    } else reasons.add((await store.history('docs', 1000)).length);
    await store.close();
  },
  async 'a projection of half a heap'() {
    const events = { Written: t.strict({ id: t.number }) };
    const pages = projection({
      name: 'pages',
      events,
      tables: { pages: tables.docs },
      on: { Written: (tx, { data: { id } }) => void tx.pages.put(doc(id, id, 4000)) },
    });
    const log = fileLog({ dir, fsync: 'never' });
    await using store = await openStore({ onError: options.onError, events, projections: [pages], log });
    for (let first = store.read((db) => db.pages.size); first < 14_000; first += 20)
      await store.transact((tx) => Array.from({ length: 20 }, (_, i) => tx.emit('Written', { id: first + i })));
    await store.saveSnapshot();
    reasons.add(store.read((db) => db.pages.size));
  },
  async 'a stream for each job'() {
    const events = { Done: t.strict({}) };
    const store = await openStore({ ...options, events, log: fileLog({ dir, fsync: 'never' }) });
    for (let batch = 0; batch < 250; batch++) {
      await store.transact((tx) => {
        for (let i = 0; i < 1000; i++) tx.emit('Done', {}, { stream: `job-${batch}-${i}` });
      });
    }
    await store.saveSnapshot();
    reasons.add((await Array.fromAsync(store.stream('job-0-0').read())).length);
    await store.close();
  },
  async 'an erasure beside half a heap'() {
    const store = await open();
    await store.transact((tx) => tx.users.put({ id: 1, views: 0, body: 'Ada Lovelace' }));
    for (let id = 0; id < 1250; id++) await store.transact((tx) => tx.docs.put(doc(id, id)));
    await store.saveSnapshot();
    reasons.add((await store.erase({ table: 'users', key: 1 })).isFound && 'erased');
    await store.close();
  },
};

await scenarios[scenario]!();
console.log(JSON.stringify([...reasons]));

// Runs a scenario that fills a heap of 128 MB unless memoir bounds it, and prints the reasons of its warnings.
import * as t from 'io-ts';
import * as z from 'zod';

import { tables as starterTables } from '../../../cli/starter/schema.js';
import { createStore as createCoreStore, type CoreStore } from '../../../src/entries/core.js';
import { createStore, openStore, table, type DurableStore, type MemoirError } from '../../../src/entries/index.js';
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

const scenarios: Record<string, () => unknown> = {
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

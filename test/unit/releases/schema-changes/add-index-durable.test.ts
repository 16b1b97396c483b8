import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { MemoirError, openStore, table, type DurableStore, type OpenOptions } from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const Item = t.strict({ id: t.string, n: t.number });
const items = table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Options = Partial<OpenOptions<typeof tables>>;

/** Errors reported to `onError`. */
const errors: unknown[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const openOn = (medium: MemoryMedium, options: Options = {}) =>
  openStore({ tables, log: medium.plan(), onError: (error) => errors.push(error), ...options });

async function opened(options: Options = {}) {
  const medium = new MemoryMedium();
  const store = await openOn(medium, options);
  return { medium, store };
}

const put = (store: DurableStore<typeof tables>, id: string, n: number) =>
  store.transact((tx) => tx.items.put({ id, n }));

const codeOf = (error: unknown): unknown => (error instanceof MemoirError ? error.code : error);

describe('an index that is added while batches are pending', () => {
  it('becomes readable with the batches that it includes', async () => {
    const bare = { items: table(Item, { primaryKey: 'id' }) };
    const medium = new MemoryMedium();
    const store = await openStore({ tables: bare, log: medium.plan() });
    await store.transact((tx) => tx.items.put({ id: 'a', n: 1 }));
    const unblock = medium.blockWrites();
    const pending = store.transact((tx) => ['a', 'b'].map((id) => tx.items.put({ id, n: 2 })));
    const adding = store.addIndex('items', 'byN', ['n']);
    await idle();
    const early = store.live((db) => (db as ReturnType<Indexed['now']>).items.count('byN'));
    type Indexed = Awaited<typeof adding>;
    const received: unknown[] = [];
    early.subscribe({ next: (count) => received.push(count), error: (error) => received.push(codeOf(error)) });
    expect(received).toEqual(['IndexNotYet']);
    unblock();
    await pending;
    const indexed = await adding;
    expect([...indexed.now().items.scan('byN')].map(({ id, n }) => `${id}${n}`)).toEqual(['a2', 'b2']);
    indexed.check();
    await store.close();
  });

  it('is removed if the log refuses the pending batches', async () => {
    const { medium, store } = await opened();
    await put(store, 'a', 1);
    const unblock = medium.blockWrites();
    medium.fault = 'refused';
    const pending = put(store, 'b', 2);
    const adding = store.addIndex('items', 'byId', ['id']);
    await idle();
    await expect(store.addIndex('items', 'byId', ['n'])).rejects.toMatchObject({ code: 'DefinitionInvalid' });
    const live: unknown[] = [];
    const count = (db: unknown) => (db as ReturnType<Awaited<typeof adding>['now']>).items.count('byId');
    expect(() => count(store.now())).toThrow(expect.objectContaining({ code: 'IndexNotYet' }) as Error);
    store.live(count).subscribe({ next: (found) => live.push(found), error: (error) => live.push(codeOf(error)) });
    unblock();
    await expect(pending).rejects.toMatchObject({ code: 'LogRefused' });
    await expect(adding).rejects.toMatchObject({ code: 'Aborted' });
    expect(Object.keys(store.stats().tables.items.indexes)).not.toContain('byId');
    expect(() => count(store.now())).toThrow(expect.objectContaining({ code: 'RangeInvalid' }) as Error);
    await expect(store.addIndex('items', 'byId', ['id'])).rejects.toMatchObject({ code: 'LogRefused' });
    expect(Object.keys(store.stats().tables.items.indexes)).not.toContain('byId');
    expect(live).toEqual(['IndexNotYet']);
    store.check();
    await store.close();
  });

  it('is built from the restored state if a restore aborts them', async () => {
    const { medium, store } = await opened();
    await put(store, 'a', 1);
    const bytes = await store.snapshot().toBytes();
    const unblock = medium.blockWrites();
    const restored = store.restore(bytes);
    await expect.poll(() => medium.isResetBlocked).toBe(true);
    const pending = put(store, 'b', 2);
    const adding = store.addIndex('items', 'byId', ['id']);
    await idle();
    unblock();
    await expect(pending).rejects.toMatchObject({ code: 'Aborted' });
    await restored;
    const indexed = await adding;
    expect([indexed.head, indexed.now().items.count('byId')]).toEqual([1, 1]);
    indexed.check();
    await store.close();
  });
});

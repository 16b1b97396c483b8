import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { event, openStore, table } from '../../../src/entries/index.js';
import type { LogPlan, Transaction, View } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

const row = t.strict({ id: t.string, n: t.number });
const tables = { rows: table(row, { primaryKey: 'id' }), people: table(row, { primaryKey: 'id' }) };
const events = { Added: event(t.strict({ n: t.number }), { personal: [] }) };
const definitions = { tables, events, keep: { batches: 10 }, retain: 'all', personalMeta: [] } as const;
type Tx = Transaction<typeof tables, typeof events>;

const KINDS = ['one writer', 'many writers', 'a ByteLog'] as const;
type Kind = (typeof KINDS)[number];

/** Typed as one method, because TypeScript cannot call a union of overloaded ones. */
const METHODS = ['transact', 'transactAsync'] as 'transact'[];

const put = (id: string, n: number) => (tx: Pick<Tx, 'rows'>) => void tx.rows.put({ id, n });
const query = (db: View<typeof tables>) => db.rows.get('form');

/** Makes plans for one log. Each calls `beforeRead` before it reads old batches. */
function logsOf(kind: Kind, beforeRead: () => unknown): () => LogPlan {
  if (kind === 'a ByteLog') {
    const plan = new MemoryMedium().plan();
    const open: LogPlan['open'] = async (...given) => {
      const log = await plan.open(...given);
      const read = log.read.bind(log);
      log.read = async function* (...range) {
        await beforeRead();
        yield* read(...range);
      };
      return log;
    };
    return () => ({ ...plan, open });
  }
  const medium = new BlockMedium();
  return () => {
    const blocks = medium.openErasable();
    const read = blocks.read.bind(blocks);
    blocks.read = async function* (from, to) {
      // Appends and `sync` read the newest blocks.
      if (from < medium.last - 1) await beforeRead();
      yield* read(from, to);
    };
    const writers = kind === 'many writers' ? 'many' : 'one';
    return sharedLog(() => Promise.resolve(blocks), { name: 'test', writers });
  };
}

async function opened(kind: Kind) {
  let interruption: (() => unknown) | undefined;
  const nextLog = logsOf(kind, () => {
    const interrupt = interruption;
    interruption = undefined;
    return interrupt?.();
  });
  const open = async () => {
    const store = await openStore({ ...definitions, log: nextLog() });
    onTestFinished(() => store.close());
    return store;
  };
  const store = await open();
  /** Makes all earlier batches leave the memory. */
  const evict = async (writer = store): Promise<void> => {
    for (let n = 1; n <= 30; n++) await writer.transact(put('padding', n));
  };
  const duringLoad = (work: () => unknown) => void (interruption = work);
  return { store, open, evict, duringLoad };
}

describe.each(KINDS)('a repeated id whose batch has left the memory, with %s', (kind) => {
  const options = { id: 'request', input: 1, meta: { actor: 'ada' } };
  const add = (tx: Tx): void => {
    tx.rows.insert({ id: 'a', n: 1 });
    tx.emit('Added', { n: 1 });
  };

  it.each(METHODS)('gets the whole batch from %s, also after a restart', async (name) => {
    const { store, open, evict } = await opened(kind);
    await store.transact(add, options);
    const young = await store.transact(add, options);
    expect(young).toMatchObject({ repeated: true, changes: [{ key: 'a' }], events: [{ type: 'Added' }] });
    await evict();
    const body = vi.fn(() => undefined);
    expect(await store[name](body, options)).toEqual(young);
    expect(store.stats().writes.refused).toEqual({});
    await store.close();
    const next = await open();
    expect(await next[name](body, options)).toEqual(young);
    await expect(next[name](body, { ...options, input: 2 })).rejects.toMatchObject({ reason: 'IdReused' });
    expect(body).not.toHaveBeenCalled();
  });

  it('gets the whole batch in a store without events, and from undo', async () => {
    const log = logsOf(kind, () => undefined)();
    const store = await openStore({ tables, keep: { batches: 10 }, retain: 'all', log });
    onTestFinished(() => store.close());
    const { offset } = await store.transact(put('a', 1), options);
    await store.undo(offset, { id: 'undo' });
    for (let n = 1; n <= 30; n++) await store.transact(put('padding', n));
    const whole = { repeated: true, changes: [{ key: 'a' }] };
    expect(await store.transact(put('a', 1), options)).toMatchObject(whole);
    expect(await store.undo(offset, { id: 'undo' })).toMatchObject(whole);
  });

  it('settles before later calls', async () => {
    const { store, evict } = await opened(kind);
    await store.transact(add, options);
    await evict();
    const settled: string[] = [];
    await Promise.all([
      store.transact(add, options).then(({ changes }) => settled.push(`repeated ${changes.length}`)),
      store.transact(put('b', 1)).then(() => settled.push('later')),
    ]);
    expect(settled).toEqual(['repeated 1', 'later']);
  });

  it('fails if the batch cannot be read, and can be repeated again', async () => {
    const { store, evict, duringLoad } = await opened(kind);
    await store.transact(add, options);
    await evict();
    duringLoad(() => Promise.reject(new Error('no connection')));
    await expect(store.transact(add, options)).rejects.toThrow('no connection');
    expect((await store.transact(add, options)).changes).toHaveLength(1);
  });
});

describe.each(KINDS)('an expected query whose `since` has left the memory, with %s', (kind) => {
  it.each(METHODS)('is checked against the old batches by %s', async (name) => {
    const { store, evict } = await opened(kind);
    const { offset: since } = await store.transact(put('form', 0));
    await evict();
    const body = vi.fn(put('form', 1));
    const { offset } = await store[name](body, { expect: [{ query, since }] });
    await evict();
    const refused = store[name](body, { expect: { query, since } });
    await expect(refused).rejects.toMatchObject({ code: 'Conflict', table: 'rows', offset, requested: since });
    expect(body).toHaveBeenCalledTimes(1);
  });

  it('is not overtaken by a later write', async () => {
    const { store, evict } = await opened(kind);
    const { offset: since } = await store.transact(put('form', 0));
    await evict();
    await Promise.all([store.transact(put('form', 1), { expect: { query, since } }), store.transact(put('form', 2))]);
    expect(store.read(query)?.n).toBe(2);
  });

  it('is checked if that happens while an asynchronous body runs', async () => {
    const { store, evict } = await opened(kind);
    const { offset: since } = await store.transact(put('form', 0));
    for (const n of [1, 2]) await store.transact(put('other', n));
    const resumed = Promise.withResolvers<void>();
    const started = Promise.withResolvers<void>();
    const body = vi.fn(async (tx: unknown) => {
      started.resolve();
      await resumed.promise;
      put('form', 1)(tx as Tx);
    });
    const saved = store.transactAsync(body, { expect: { query, since } });
    await started.promise;
    await evict();
    resumed.resolve();
    expect((await saved).changes).toHaveLength(1);
    expect(body).toHaveBeenCalledTimes(1);
  });
});

describe('an expected query on a log with many writers', () => {
  it('conflicts with a change that arrives and is evicted during the load', async () => {
    const { store, open, evict, duringLoad } = await opened('many writers');
    const { offset: since } = await store.transact(put('form', 0));
    await evict();
    const other = await open();
    duringLoad(async () => {
      await other.transact(put('form', 2));
      await evict(other);
    });
    const saved = store.transact(put('form', 1), { expect: { query, since } });
    await expect(saved).rejects.toMatchObject({ code: 'Conflict', table: 'rows' });
  });

  it('conflicts with an old erasure only if it reads its table', async () => {
    const { store, evict } = await opened('many writers');
    const { offset: since } = await store.transact((tx) => tx.people.insert({ id: 'ada', n: 1 }));
    await store.erase({ table: 'people', key: 'ada' });
    await evict();
    await store.transact(put('form', 1), { expect: { query, since } });
    const ofPeople = { query: (db: View<typeof tables>) => db.people.get('bob'), since };
    await expect(store.transact(put('form', 2), { expect: ofPeople })).rejects.toMatchObject({ code: 'Conflict' });
  });
});

it('a fork checks a query against the old batches of a shared log in transactAsync', async () => {
  const { store, evict } = await opened('one writer');
  const { offset: since } = await store.transact(put('form', 0));
  await evict();
  const fork = await store.fork();
  onTestFinished(() => fork.close());
  const saved = await fork.transactAsync(() => 'saved', { expect: { query, since } });
  expect(saved.result).toBe('saved');
});

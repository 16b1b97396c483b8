import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, effects, openStore, projection, schedule, table } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { queryOn } from '../../../src/entries/query.js';
import { watchContexts, withoutContext } from '../../support/async/contexts.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { allowWarnings } from '../../support/assertions/warnings.js';

allowWarnings('ProjectionNotRetained');

const tables = { locks: table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' }) };
const events = { Rang: t.strict({ id: t.string }) };
const lock = (id: string, until = 8e15) => ({ id, until });
const shared = (medium: BlockMedium) =>
  sharedLog(() => Promise.resolve(medium.open()), { name: 'locks', writers: 'many' });

const kinds = {
  memory: (more: object) => createStore({ tables, events, ...more }),
  durable: (more: object) => openStore({ tables, events, log: new MemoryMedium().plan(), ...more }),
  shared: (more: object) => openStore({ tables, events, retain: 'all', log: shared(new BlockMedium()), ...more }),
};

const noting = (note: (callback: string) => void) =>
  projection({
    name: 'noting',
    version: 1,
    sources: tables,
    events,
    tables: { unused: table(t.strict({ id: t.string }), { primaryKey: 'id' }) },
    on: { changes: { locks: (_, { kind }) => note(kind) }, Rang: () => note('Rang') },
  });

describe.each(['memory', 'durable', 'shared'] as const)('a %s store that a request has opened', (kind) => {
  async function open(optionsOf: (note: (callback: string) => void) => object = () => ({})) {
    const contexts = watchContexts();
    const opened = await contexts.request.run('opener', () => kinds[kind](optionsOf(contexts.note)));
    const store = opened as Awaited<ReturnType<typeof kinds.durable>>;
    onTestFinished(() => store.close());
    const inRequests = (work: (id: string) => unknown) =>
      Promise.all(['A', 'B'].map((id) => contexts.request.run(id, work, id)));
    return { ...contexts, store, inRequests };
  }

  it('notifies subscribers without a context', async () => {
    const { store, request, seen, note, inRequests } = await open();
    request.run('reader', () => {
      store.changes().subscribe({ next: () => note('changes'), complete: () => note('complete') });
      store.live((db) => db.locks.size > 0 && note('query')).subscribe((value) => value ?? note('live'));
      store.live(queryOn(tables)('locks', {})).subscribe((rows) => rows.length > 0 && note('declarative'));
    });
    await inRequests((id) => store.transact((tx) => tx.locks.put(lock(id))));
    await request.run('restorer', async () => store.restore(await store.snapshot().toBytes()));
    await request.run('closer', () => store.close());
    expect(seen).toEqual(withoutContext('changes', 'complete', 'query', 'live', 'declarative'));
  });

  it('runs consumers and following projections without a context', async () => {
    const { store, request, seen, note, inRequests } = await open();
    const projected = await request.run('reader', () => store.project(noting(note)));
    await store.transact((tx) => tx.locks.put(lock('first')));
    request.run('reader', () => store.consume(() => Promise.resolve(note('consumer')), { from: 1, policy: 'latest' }));
    await inRequests((id) => store.transact((tx) => tx.locks.put(lock(id))));
    await projected.waitFor(store.head);
    expect(seen).toEqual(withoutContext('consumer', 'insert'));
  });

  it('runs effects, their retries and onError without a context', async () => {
    const { store, seen, inRequests } = await open((note) => {
      const Rang = ({ data }: { data: { id: string } }): never => {
        note(data.id);
        throw new Error('no answer');
      };
      const bell = effects({ name: 'bell', events, on: { Rang }, retry: { times: 1, firstMs: 1 } });
      return { effects: [bell], environment: 'test', onError: () => note('onError') };
    });
    await inRequests((id) => store.transact((tx) => tx.emit('Rang', { id })));
    await expect.poll(() => seen).toEqual(withoutContext('A', 'B', 'onError'));
  });

  it('expires rows and fires timers without a context', async () => {
    const { store, request, seen } = await open((note) => ({ projections: [noting(note)] }));
    await request.run('A', () =>
      store.transact((tx) => {
        tx.locks.put(lock('a', tx.at + 5));
        schedule(tx, 'Rang', { id: 'a' }, { at: tx.at + 5, key: 'a' });
      }),
    );
    await expect.poll(() => seen).toEqual({ insert: ['A'], ...withoutContext('delete', 'Rang') });
  });

  it('runs an async body again in the context of its caller', async () => {
    const { store, seen, note, inRequests } = await open();
    await inRequests((id) =>
      store.transactAsync(async (tx) => {
        note(`${id} sees ${tx.locks.size}`);
        tx.locks.put(await Promise.resolve(lock(id)));
      }),
    );
    expect(seen).toEqual({ 'A sees 0': ['A'], 'B sees 0': ['B'], 'B sees 1': ['B'] });
  });
});

describe('a log with many writers', () => {
  it('runs a body again in the context of its caller', async () => {
    const { request, seen, note } = watchContexts();
    const medium = new BlockMedium();
    await using one = await openStore({ tables, retain: 'all', log: shared(medium) });
    await using two = await openStore({ tables, retain: 'all', log: shared(medium) });
    let runs = 0;
    const write = (store: typeof one, id: string) =>
      request.run(id, () =>
        store.transact((tx) => {
          runs++;
          note(id);
          tx.locks.put(lock(id));
        }),
      );
    await Promise.all([write(one, 'A'), write(one, 'B'), write(two, 'C'), write(two, 'D')]);
    expect(runs).toBeGreaterThan(4);
    expect(seen).toEqual({ A: ['A'], B: ['B'], C: ['C'], D: ['D'] });
  });
});

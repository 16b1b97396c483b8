import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, forgetStream, readSnapshot, table } from '../../../../../src/entries/index.js';
import { errorOf, rejectionOf } from '../../../../support/assertions/thrown-errors.js';

const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Done: t.strict({ no: t.number }) };
const options = { tables, events, streamsAsState: ['job-'], stateHash: true };

function jobs(more = {}) {
  const store = createStore({ ...options, ...more });
  return {
    store,
    emit: (no: number, stream = 'job-1') => store.transact((tx) => tx.emit('Done', { no }, { stream })),
    forget: (stream = 'job-1') => store.transact((tx) => forgetStream(tx, stream)),
    read: () => Array.from(store.stream('job-1').read(), ({ position, data }) => [position, data.no]),
  };
}

describe('forgetStream', () => {
  it('leaves nothing of a stream in later snapshots', async () => {
    const { store, emit, forget } = jobs();
    emit(1, 'job-old');
    forget('job-old');
    store.transact((tx) => {
      tx.emit('Done', { no: 2 }, { stream: 'job-brief' });
      forgetStream(tx, 'job-brief');
    });
    emit(3, 'job-running');
    const bytes = await store.snapshot().toBytes();
    expect(new Set(new TextDecoder().decode(bytes).match(/job-(old|brief|running)/g))).toEqual(
      new Set(['job-running']),
    );
    expect(createStore({ ...options, snapshot: await readSnapshot(bytes) }).stateHash()).toBe(store.stateHash());
    store.check();
  });

  it('numbers a new stream of the same name from 1, while the old batches leave the window', () => {
    const { emit, forget, read } = jobs({ keep: { batches: 4 } });
    for (const no of [1, 2]) emit(no);
    forget();
    emit(3);
    for (let no = 0; no < 6; no++) emit(no, 'job-2');
    expect(read()).toEqual([[1, 3]]);
  });

  it('does not show the next stream of that name to a reader of the old one', () => {
    const { store, emit, forget } = jobs();
    for (const no of [1, 2]) emit(no);
    const stream = store.stream('job-1');
    const reader = stream.read()[Symbol.iterator]();
    reader.next();
    forget();
    for (const no of [3, 4]) emit(no);
    for (const read of [() => reader.next(), () => [...stream.read()]])
      expect(errorOf(read).code).toBe('OffsetCompacted');
  });

  it('only truncates the stream if the same transaction then emits to it', () => {
    const { store, emit, read } = jobs();
    emit(1);
    store.transact((tx) => {
      forgetStream(tx, 'job-1');
      tx.emit('Done', { no: 2 }, { stream: 'job-1' });
    });
    expect(read()).toEqual([[2, 2]]);
  });

  it('forgets a deleted stream, and appends nothing for an unknown one', () => {
    const { store, emit, forget } = jobs();
    emit(1);
    store.transact((tx) => tx.stream('job-1').delete());
    expect(store.stream('job-1').head).toBe(1);
    forget();
    forget();
    expect([store.stream('job-1').head, store.head]).toEqual([0, 3]);
  });

  it('leaves the stream in forks of earlier states', async () => {
    const { store, emit, forget } = jobs();
    for (const no of [1, 2]) emit(no);
    forget();
    emit(3);
    for (const [at, head] of [0, 1, 2, 0, 1].entries())
      expect((await store.fork({ at })).stream('job-1').head).toBe(head);
  });

  it('conflicts with a transaction that has read the old stream at the same position', async () => {
    const { store, emit, forget } = jobs();
    emit(1);
    const waiting = store.transactAsync(
      async (tx) => {
        tx.emit('Done', { no: tx.stream('job-1').head }, { stream: 'job-1' });
        await Promise.resolve();
      },
      { retry: { times: 0 } },
    );
    forget();
    emit(2);
    expect((await rejectionOf(waiting)).code).toBe('Conflict');
  });

  it('refuses a stream outside streamsAsState, or one last written before that option was set', async () => {
    const old = jobs({ streamsAsState: false });
    old.emit(1);
    expect(errorOf(() => old.forget()).message).toContain('not part of the state');
    const { store, forget } = jobs({ snapshot: await readSnapshot(await old.store.snapshot().toBytes()) });
    expect(errorOf(() => forget()).message).toContain('delete it, and forget it in a later transaction');
    store.transact((tx) => tx.stream('job-1').delete());
    forget();
    expect(store.stream('job-1').head).toBe(0);
  });
});

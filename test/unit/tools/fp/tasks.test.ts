import { either as E, taskEither as TE } from 'fp-ts';
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { Rejection } from '../../../../src/entries/commands.js';
import {
  openStoreTask,
  runTask,
  transactAsyncTask,
  transactTask,
  tryTransact,
  type Transacted,
} from '../../../../src/entries/fp.js';
import {
  createStore,
  openStore,
  type DurableStore,
  type FollowingStore,
  type MemoirError,
  type SharedStore,
  type SyncStore,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { bankCommands, bankTables, servedBank } from '../../../support/servers/served-bank.js';
import { tables } from '../../../support/stores/durable-items.js';

type TaskWithResult = TE.TaskEither<MemoirError, { readonly result: number }>;
type RepeatableTask = TE.TaskEither<MemoirError, Transacted<typeof tables, number>>;

const shared = () => sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'items', writers: 'many' });
const kinds = {
  memory: () => createStore({ tables }),
  durable: () => openStore({ tables, log: new MemoryMedium().plan() }),
  shared: () => openStore({ tables, log: shared(), retain: 'all' }),
};
const row = { id: 'a', n: 1 };

async function open(kind: keyof typeof kinds) {
  const store = await kinds[kind]();
  onTestFinished(() => store.close());
  return store;
}

describe.each(['memory', 'durable', 'shared'] as const)('a task on a %s store', (kind) => {
  it('commits each time it runs, and returns a MemoirError as left', async () => {
    const store = await open(kind);
    const task = transactTask(store, (tx) => E.right(tx.items.insert(row).n), { meta: { actor: 'ada' } });
    expectTypeOf(task).toExtend<TaskWithResult>();
    expectTypeOf(transactAsyncTask(store, () => TE.right(1))).toExtend<TaskWithResult>();
    expectTypeOf(transactTask(store, () => E.right(1), { id: 'a' })).toEqualTypeOf<RepeatableTask>();
    expectTypeOf(transactAsyncTask(store, () => TE.right(1), { id: 'a' })).toEqualTypeOf<RepeatableTask>();
    expect(store.with((tx) => tx.items.size).result).toBe(0);
    expect(await task()).toMatchObject(E.right({ result: 1, meta: { actor: 'ada' } }));
    expect(await task()).toMatchObject(E.left({ code: 'UniqueViolation' }));
    await store.close();
    expect(await task()).toMatchObject(E.left({ code: 'StoreClosed' }));
  });

  it('rolls back after left, and rejects for a bug', async () => {
    const store = await open(kind);
    expect(await transactTask(store, (tx) => E.left(tx.items.put(row).id))()).toEqual(E.left('a'));
    expect(await transactAsyncTask(store, (tx) => TE.left(tx.items.put(row).id))()).toEqual(E.left('a'));
    await expect(transactTask(store, (tx) => E.right(BigInt(tx.items.put(row).id)))()).rejects.toThrow(SyntaxError);
    expect(store.now().items.size).toBe(0);
  });

  it('runs an async body again after a conflict', async () => {
    const store = await open(kind);
    const add = transactAsyncTask(store, (tx) => async () => {
      const n = await Promise.resolve(tx.items.get('a')?.n ?? 0);
      return E.right(tx.items.put({ id: 'a', n: n + 1 }).n);
    });
    expect(await Promise.all([add(), add()])).toMatchObject([E.right({ result: 1 }), E.right({ result: 2 })]);
  });

  it('refuses a body of the wrong kind', async () => {
    const store = await open(kind);
    const rejecting = (() => Promise.reject(new Error('late'))) as never;
    expect(await transactTask(store, rejecting)()).toMatchObject(E.left({ code: 'AsyncBody' }));
    expect(await transactAsyncTask(store, rejecting)()).toMatchObject(E.left({ code: 'OptionInvalid' }));
    expect(await transactTask(store, () => 1 as never)()).toMatchObject(E.left({ code: 'OptionInvalid' }));
  });
});

describe('tryTransact', () => {
  it.each(['durable', 'shared'] as const)('refuses a %s store before the body runs', async (kind) => {
    const outcome = tryTransact((await open(kind)) as never, () => expect.unreachable());
    expect(outcome).toMatchObject(E.left({ code: 'OptionInvalid', message: expect.stringContaining('transactTask') }));
  });
});

describe('openStoreTask', () => {
  it('returns the store as right, and a failure as left', async () => {
    const log = new MemoryMedium().plan();
    expect(await openStoreTask({ tables: {}, log })()).toMatchObject(E.left({ code: 'DefinitionInvalid' }));
    const written = TE.bracket(
      openStoreTask({ tables, log }),
      (store) => transactTask(store, (tx) => E.right(tx.items.put(row))),
      (store) => TE.fromTask(() => store.close()),
    );
    expect(await written()).toMatchObject(E.right({ result: row }));
  });

  it('has the type of each kind of store', () => {
    type Opens<A> = TE.TaskEither<MemoirError, A>;
    const log = new MemoryMedium().plan();
    expectTypeOf(openStoreTask({ tables, log })).toExtend<Opens<DurableStore<typeof tables>>>();
    expectTypeOf(openStoreTask({ tables, log, sync: true })).toExtend<Opens<SyncStore<typeof tables>>>();
    expectTypeOf(openStoreTask({ tables, log, readOnly: true })).toExtend<Opens<FollowingStore<typeof tables>>>();
    expectTypeOf(openStoreTask({ tables, log: shared(), retain: 'all' })).toExtend<Opens<SharedStore<typeof tables>>>();
  });
});

describe('runTask', () => {
  it('returns the result as right, and a Rejection or a MemoirError as left', async () => {
    const { handler } = servedBank();
    onTestFinished(() => handler.close());
    using client = connect({
      url: 'http://bank.test',
      tables: bankTables,
      commands: bankCommands,
      user: { id: 'ada' },
      headers: { authorization: 'Bearer ada' },
      fetch: (url, init) => handler(new Request(url, init)),
    });
    const task = runTask(client, 'open', 'a');
    expect(client.status.waiting).toEqual([]);
    expect(E.isRight(await task())).toBe(true);
    expect(await runTask(client, 'add', { id: 'a', amount: 5 })()).toEqual(E.right(5));
    expect(await task()).toEqual(E.left(expect.any(Rejection)));
    // @ts-expect-error the input is a string
    expect(await runTask(client, 'open', 5)()).toMatchObject(E.left({ code: 'RowInvalid' }));
  });
});

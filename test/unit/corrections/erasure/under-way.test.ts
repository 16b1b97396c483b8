import * as t from 'io-ts';
import { createStore, effects, event, projection, table, undoStacks } from 'memoir';
import { describe, expect, it } from 'vitest';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const users = table(t.strict({ id: t.string, email: t.string }), {
  primaryKey: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});
const orders = table(t.strict({ id: t.string, user: t.string }), {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});
const notes = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });
const Mailed = event(t.strict({ to: t.string }), {
  personal: { table: 'users', key: () => 'u1', fields: { to: 'erased' }, from: { to: 'email' } },
});
const definitions = { tables: { users, orders, notes }, events: { Mailed } };
const email = 'zed@example.org';
const zed = { table: 'users', key: 'u1' } as const;

type Store = ReturnType<typeof createStore<typeof definitions.tables, typeof definitions.events>>;
type Db = Pick<ReturnType<Store['now']>, 'users' | 'orders' | 'notes'>;

function fill<S extends Pick<Store, 'transact'>>(store: S): S {
  store.transact(
    (tx) => {
      tx.users.insert({ id: 'u1', email });
      tx.orders.insert({ id: 'o1', user: 'u1' });
      tx.emit('Mailed', { to: email }, { stream: 'mails' });
    },
    { meta: { actor: email } },
  );
  return store;
}

const logOf = (store: Pick<Store, 'head'> & { batch(offset: number): unknown }): string =>
  JSON.stringify(Array.from({ length: store.head }, (_, i) => store.batch(i + 1)));

function gate() {
  let open!: () => void;
  return { opened: new Promise<void>((resolve) => (open = resolve)), open };
}

describe.each([
  ['a row', {}, (db: Db) => db.users.get('u1')?.email],
  ['a row that refers to it', {}, (db: Db) => db.orders.get('o1') && email],
  ['an index key', { fields: { email: 'gone' } }, (db: Db) => db.users.first('byEmail', { prefix: [email] })?.email],
])('the erasure of %s', (_, options, read) => {
  it('reruns an asynchronous transaction that has read the erased data', async () => {
    const store = fill(createStore(definitions));
    const { opened, open } = gate();
    const running = store.transactAsync(
      async (tx) => {
        const text = read(tx) ?? 'nothing';
        await opened;
        tx.notes.insert({ id: 'n1', text });
      },
      { meta: { actor: email } },
    );
    await eraseAsAdvised(store, zed, { ...options, texts: [email] });
    open();
    await running;
    expect(store.now().notes.get('n1')?.text).toBe('nothing');
    expect(logOf(store)).not.toContain(email);
  });

  it('conflicts with an expected query that reads it, and not with one of another table', async () => {
    const store = fill(createStore(definitions));
    await eraseAsAdvised(store, zed, options);
    const expecting = (query: (db: Db) => unknown) => () => store.transact(() => 1, { expect: { query, since: 1 } });
    expect(expecting(read)).toThrow(expect.objectContaining({ code: 'Conflict', offset: 2 }) as Error);
    expect(expecting((db) => db.notes.size)().result).toBe(1);
  });
});

describe('work that is under way during an erasure', () => {
  it('runs again if it has read a stream, and not if it has read other tables', async () => {
    const store = fill(createStore(definitions));
    const { opened, open } = gate();
    const read: unknown[] = [];
    const running = [true, false].map((readsStream) =>
      store.transactAsync(async (tx) => {
        read.push(readsStream ? [...tx.stream('mails').read()][0]!.data.to : tx.notes.size);
        await opened;
      }),
    );
    await eraseAsAdvised(store, zed);
    open();
    await Promise.all(running);
    expect(read).toEqual([email, 0, 'erased']);
  });

  it('finds no old values in undo and streams, even while the log in memory still has them', async () => {
    const store = fill(createStore(definitions));
    store.transact((tx) => tx.users.delete('u1'));
    store.changes().subscribe(({ offset }) => {
      if (offset !== 3) return;
      store.undo(2);
      store.transact((tx) => tx.notes.insert({ id: 'n1', text: [...tx.stream('mails').read()][0]!.data.to }));
    });
    await eraseAsAdvised(store, zed);
    expect([store.head, store.now().users.size, store.now().notes.get('n1')?.text]).toEqual([5, 0, 'erased']);
    expect(logOf(store)).not.toContain(email);
  });

  it('does not leave the erased actor in undo stacks that it reads', async () => {
    const store = fill(createStore(definitions));
    const stacks = undoStacks(store);
    expect(stacks.undoable(email)).toEqual([1]);
    store.changes().subscribe(() => stacks.undoable(email));
    await eraseAsAdvised(store, zed, { fields: { email: 'gone' } });
    expect([stacks.undoable(email), stacks.undoable('gone')]).toEqual([[], [1]]);
  });

  it('cannot replace a projection by one that was built from the old values', async () => {
    const mails = projection({
      name: 'mails',
      events: definitions.events,
      tables: { mails: table(t.strict({ to: t.string }), { primaryKey: 'to' }) },
      on: { Mailed: (tx, { data }) => void tx.mails.put(data) },
    });
    const store = createStore({ ...definitions, projections: [mails] });
    fill(store as unknown as Store);
    let rebuilding: Promise<unknown> | undefined;
    store.changes().subscribe(() => {
      rebuilding ??= Promise.resolve()
        .then(() => store.rebuild(mails))
        .catch((error: unknown) => error);
    });
    await eraseAsAdvised(store, zed);
    expect(await rebuilding).toMatchObject({ code: 'WaitAborted' });
    expect(logOf(store)).not.toContain(email);
  });

  it('stops a handler that has the old event, and stores no error with an old text', async () => {
    const [called, erased] = [gate(), gate()];
    const seen: unknown[] = [];
    const handler = (name: string, type: 'Mailed' | 'Pinged') => async (data: unknown, signal: AbortSignal) => {
      called.open();
      await erased.opened;
      seen.push([name, data, signal.aborted]);
      if (type === 'Pinged' || signal.aborted) throw new Error(`no way to ${email}`);
    };
    const events = { ...definitions.events, Pinged: event(t.strict({}), { personal: [] }) };
    const work = effects({
      name: 'work',
      events,
      concurrency: 2,
      retry: { times: 0 },
      on: {
        Mailed: ({ data }, { signal }) => handler('mail', 'Mailed')(data, signal),
        Pinged: ({ data }, { signal }) => handler('ping', 'Pinged')(data, signal),
      },
    });
    const store = createStore({ ...definitions, events, effects: [work], onError: () => undefined });
    fill(store as unknown as Store);
    store.transact((tx) => tx.emit('Pinged', {}));
    await called.opened;
    await eraseAsAdvised(store, zed);
    erased.open();
    await store.effects.idle();
    expect(seen).toEqual([
      ['mail', { to: email }, true],
      ['ping', {}, false],
      ['mail', { to: 'erased' }, false],
    ]);
    expect(logOf(store)).toContain('no way to erased');
    expect(logOf(store)).not.toContain(email);
    store.close();
  });
});

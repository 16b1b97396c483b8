import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  decideOn,
  decider,
  projection,
  readStale,
  table,
  type FactOf,
  type StoreOptions,
} from '../../../../src/entries/index.js';
import { concurrently } from '../../../support/async/concurrently.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const User = t.strict({ id: t.string, email: t.string, age: t.Int, tags: t.array(t.string) });
const users = table(User, {
  primaryKey: 'id',
  indexes: {
    byEmail: { on: ['email'], unique: true, lower: true },
    byAge: ['age'],
    byTag: { each: 'tags' },
    adults: { on: ['age'], where: ({ age }) => age >= 18 },
  },
});
const seats = table(t.strict({ row: t.string, place: t.Int }), { primaryKey: ['row', 'place'] });
const tables = { users, seats };
const events = { Paid: t.strict({ sum: t.Int }) };
const user = (id: string, age = 20, tags: string[] = []) => ({ id, email: `${id}@example.com`, age, tags });

function open(options: Partial<StoreOptions<typeof tables, typeof events>> = {}) {
  const store = createStore({ tables, events, clock: () => 1000, ...options });
  store.transact((tx) => {
    for (const [id, age] of [
      ['a', 10],
      ['b', 20],
      ['c', 30],
    ] as const)
      tx.users.insert(user(id, age, ['all', id]));
  });
  return store;
}
type Tx = Parameters<Parameters<ReturnType<typeof open>['transactAsync']>[0]>[0];

/** What a transaction sees of the users, read in every way. */
function allReads(tx: Pick<Tx, 'users'>) {
  const ids = (rows: Iterable<{ readonly id: string }>) => Array.from(rows, ({ id }) => id).join('');
  const pages: string[] = [];
  const first = tx.users.page('byAge', { limit: 2 });
  pages.push(ids(first.rows));
  if (first.next !== undefined) pages.push(ids(tx.users.page('byAge', { limit: 9, after: first.next }).rows));
  return {
    pages,
    size: tx.users.size,
    count: [tx.users.count(), tx.users.count('adults'), tx.users.count('byTag', { prefix: ['all'] })],
    scans: [
      ids(tx.users.scan()),
      ids(tx.users.scan({ reverse: true, limit: 2 })),
      ids(tx.users.scan('byAge')),
      ids(tx.users.scan('byAge', { gte: [15], reverse: true })),
      ids(tx.users.scan('byTag')),
      ids(tx.users.scan('adults', { filter: ({ id }) => id !== 'b', limit: 1 })),
    ],
    ends: [tx.users.first('byAge')?.id, tx.users.last('byAge')?.id, tx.users.longestPrefix(['bxx'])?.id],
    found: ['a', 'b', 'c', 'd'].map((id) => tx.users.find('byEmail', `${id.toUpperCase()}@example.com`)?.age),
    got: ['a', 'b', 'c', 'd'].map((id) => [tx.users.get(id)?.age, tx.users.has(id)]),
  };
}

describe('the body of transactAsync', () => {
  it('sees its own writes in every kind of read, as a synchronous body does', async () => {
    const store = open();
    const write = (tx: Pick<Tx, 'users'>): void => {
      tx.users.update('a', { age: 40, tags: ['x', 'all'] });
      tx.users.delete('b');
      tx.users.insert(user('d', 25, ['all', 'b']));
      tx.users.put(user('c', 5));
    };
    const { result: expected } = store.with((tx) => [allReads(tx), write(tx), allReads(tx)]);
    const { result } = await store.transactAsync(async (tx) => {
      const before = allReads(tx);
      await Promise.resolve();
      write(tx);
      await Promise.resolve();
      return [before, undefined, allReads(tx)];
    });
    expect(result).toEqual(expected);
    store.check();
  });

  it('reads the state at its start, whatever others write meanwhile', async () => {
    const store = open();
    const seen: unknown[] = [];
    await store.transactAsync(async (tx) => {
      seen.push(allReads(tx));
      if (seen.length === 1) concurrently(() => store.transact((other) => other.users.deleteRange()));
      await Promise.resolve();
      seen.push(allReads(tx));
    });
    // The second run sees the new state.
    expect(seen).toHaveLength(4);
    expect(seen[1]).toEqual(seen[0]);
    expect(seen[3]).toEqual(seen[2]);
    expect((seen[3] as { size: number }).size).toBe(0);
  });

  it('refuses a statement as a synchronous body does, and can go on', async () => {
    const store = open();
    const attempts: ((tx: Pick<Tx, 'users'>) => unknown)[] = [
      (tx) => tx.users.insert(user('a')),
      (tx) => tx.users.insert({ ...user('d'), email: 'B@example.com' }),
      (tx) => tx.users.put({ ...user('a'), email: 'c@example.com' }),
      (tx) => tx.users.update('a', { email: 'b@example.com' }),
      (tx) => tx.users.update('a', (row) => ({ ...row, id: 'z' })),
      (tx) => tx.users.update('zz', { age: 1 }),
      (tx) => tx.users.insert({ ...user('e'), age: 0.5 }),
      (tx) => tx.users.insert(null as never),
      (tx) => tx.users.get(5 as never),
      (tx) => tx.users.find('byAge' as 'byEmail', ''),
      // Frees the email of b, which can then be used.
      (tx) => [tx.users.delete('b'), tx.users.update('a', { email: 'b@example.com' })],
      (tx) => tx.users.insert({ ...user('b'), email: 'a@example.com' }),
    ];
    const run = (tx: Pick<Tx, 'users'>) =>
      attempts.map((attempt) => {
        try {
          return attempt(tx);
        } catch (error) {
          return { ...(error as Error), message: (error as Error).message };
        }
      });
    const expected = store.with((tx) => [run(tx), [...tx.users.scan()]]);
    const batch = await store.transactAsync(async (tx) => {
      await Promise.resolve();
      return [run(tx), [...tx.users.scan()]];
    });
    expect(batch.result).toEqual(expected.result);
    expect(batch.changes).toEqual(expected.changes);
  });

  it('can update the rows of a scan while it goes on, each once', async () => {
    const store = open();
    const visited: string[] = [];
    await store.transactAsync(async (tx) => {
      tx.users.insert(user('d', 15));
      for (const { id, age } of tx.users.scan('byAge')) {
        visited.push(id);
        tx.users.update(id, { age: age + 100 });
        await Promise.resolve();
      }
    });
    expect(visited.join('')).toBe('adbc');
    expect(Array.from(store.now().users.scan('byAge'), ({ age }) => age)).toEqual([110, 115, 120, 130]);
  });

  it('rolls back the writes made in the callback of an update that is then refused', async () => {
    const store = open();
    const { changes, result } = await store.transactAsync(async (tx) => {
      await Promise.resolve();
      expect(() =>
        tx.users.update('a', (row) => {
          tx.users.delete('b');
          tx.users.put(user('d'));
          return { ...row, id: 'other' };
        }),
      ).toThrow('would change its primary key');
      return tx.users.size;
    });
    expect([changes, result]).toEqual([[], 3]);
  });

  it('can delete ranges, and rows with composite keys', async () => {
    const store = open();
    store.transact((tx) => [1, 2, 3].map((place) => tx.seats.insert({ row: 'A', place })));
    const { result, changes } = await store.transactAsync(async (tx) => {
      await Promise.resolve();
      tx.seats.insert({ row: 'A', place: 0 });
      return [tx.seats.deleteRange({ prefix: ['A'], limit: 2 }), tx.seats.delete(['A', 3]), tx.seats.size];
    });
    expect(result).toEqual([2, true, 1]);
    expect(changes.map(({ key, kind }) => [key, kind])).toEqual([
      [['A', 1], 'delete'],
      [['A', 3], 'delete'],
    ]);
  });

  it('can swap unique keys', async () => {
    const store = open();
    await store.transactAsync(async (tx) => {
      tx.users.update('a', { email: 'free@example.com' });
      await Promise.resolve();
      tx.users.update('b', { email: 'a@example.com' });
      tx.users.update('a', { email: 'b@example.com' });
    });
    expect(store.now().users.find('byEmail', 'a@example.com')?.id).toBe('b');
  });

  it('explains a scan with its own rows counted', async () => {
    const { result } = await open().transactAsync((tx) => {
      tx.users.insert(user('d'));
      return tx.users.explain('byAge', { limit: 100 });
    });
    expect(result).toMatchObject({ tableRows: 4, rowsMax: 4, exact: false });
  });

  it('can run statements concurrently', async () => {
    const store = open();
    const { changes } = await store.transactAsync((tx) =>
      Promise.all(
        ['x', 'y', 'z'].map(async (id) => {
          await Promise.resolve();
          tx.users.insert(user(id));
          await Promise.resolve();
          return tx.users.update(id, { age: tx.users.size }).age;
        }),
      ),
    );
    expect(changes.map(({ after }) => after)).toMatchObject([{ age: 6 }, { age: 6 }, { age: 6 }]);
  });

  it('emits events, reads their streams and runs deciders', async () => {
    const store = open();
    const account = decider({
      initialState: () => 0,
      evolve: (sum: number, { data }: FactOf<typeof events>) => sum + data.sum,
      decide: (sum: number): FactOf<typeof events> => ({ type: 'Paid', data: { sum } }),
    });
    store.transact((tx) => tx.emit('Paid', { sum: 1 }, { stream: 's' }));
    const { events: emitted, result } = await store.transactAsync(async (tx) => {
      const before = Array.from(tx.stream('s').read(), ({ data }) => data.sum);
      tx.emit('Paid', { sum: 2 }, { stream: 's' });
      tx.emit('Paid', { sum: 5 });
      await Promise.resolve();
      const { state, position } = decideOn(tx, 's', account, 3);
      return [before, state, position, Array.from(tx.stream('s').read(), ({ position: at }) => at)];
    });
    expect(result).toEqual([[1], 6, 3, [1, 2, 3]]);
    expect(emitted.map(({ data, position }) => [data.sum, position])).toEqual([
      [2, 2],
      [5, undefined],
      [3, 3],
    ]);
    await expect(store.transactAsync((tx) => tx.emit('Paid', { sum: 'x' as never }))).rejects.toMatchObject({
      code: 'EventInvalid',
    });
    await expect(store.transactAsync((tx) => tx.stream(''))).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it('reads the tables of projections, which are folded at the commit', async () => {
    const counts = table(t.strict({ tag: t.string, n: t.Int }), { primaryKey: 'tag' });
    const total = projection({
      name: 'total',
      version: 1,
      from: 'rows',
      sources: { users },
      tables: { counts },
      on: {
        changes: {
          users: (tx, { after }) => {
            const n = (tx.counts.get('all')?.n ?? 0) + (after === undefined ? -1 : 1);
            tx.counts.put({ tag: 'all', n });
          },
        },
      },
    });
    const store = createStore({ tables: { users }, projections: [total] });
    const { result, changes } = await store.transactAsync(async (tx) => {
      const derived = tx.counts;
      const before = derived.get('all')?.n;
      tx.users.insert(user('a'));
      await Promise.resolve();
      expect(() => derived.get('all')).toThrow('which counts does not include yet');
      return [before, readStale(tx, () => derived.get('all')?.n)];
    });
    expect(result).toEqual([undefined, undefined]);
    expect(changes.map(({ table: name }) => name)).toEqual(['users', 'counts']);
    expect(store.now().counts.get('all')?.n).toBe(1);
  });

  it('gets different numbers from tx.random at each run', async () => {
    const store = open();
    const draw = async () => (await store.transactAsync((tx) => [tx.random(), tx.random()])).result;
    const drawn = [...(await draw()), ...(await draw())];
    expect(new Set(drawn).size).toBe(4);
    for (const one of drawn) expect(one >= 0 && one < 1).toBe(true);
  });

  it('cannot read tx.at, because the batch gets its timestamp at the commit', async () => {
    let now = 1000;
    const store = open({ clock: () => now });
    const batch = await store.transactAsync(async (tx) => {
      tx.users.delete('a');
      await Promise.resolve();
      now = 5000;
    });
    expect(batch).toMatchObject({ at: 5000 });
    await expect(store.transactAsync((tx) => (tx as unknown as { at: number }).at)).rejects.toMatchObject({
      code: 'AsyncBody',
    });
  });

  it('cannot use its tx, or a scan of it, after its end', async () => {
    const store = open();
    let kept: Tx | undefined;
    const { result } = await store.transactAsync((tx) => {
      kept = tx;
      tx.users.delete('a');
      return [tx.users, tx.users.scan()] as const;
    });
    const uses = [
      () => kept!.users.get('a'),
      () => kept!.users.put(user('x')),
      () => kept!.users.delete('b'),
      () => kept!.nextId('x'),
      () => kept!.random(),
      () => kept!.emit('Paid', { sum: 1 }),
      () => kept!.stream('x'),
      () => result[0].size,
      () => [...result[1]],
    ];
    for (const use of uses) expect(use).toThrow(expect.objectContaining({ code: 'TransactionEnded' }));
    expect(store.head).toBe(2);
  });
});

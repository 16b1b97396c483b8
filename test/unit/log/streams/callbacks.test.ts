import * as t from 'io-ts';
import { finalize } from 'rxjs';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, table, type Store } from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const tables = { items: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
type Items = Pick<Store<typeof tables>, 'changes' | 'live' | 'follow' | 'consume' | 'waitFor' | 'head' | 'stats'>;

const range = (to: number) => Array.from({ length: to }, (_, i) => i + 1);

/** Subscribes in every way, and returns what each subscriber receives. */
function subscribeAll(store: Items): Record<string, unknown[]> {
  const seen: Record<string, unknown[]> = { changes: [], live: [], consume: [], follow: [] };
  store
    .changes()
    .subscribe({ next: ({ offset }) => seen['changes']!.push(offset), complete: () => seen['changes']!.push('end') });
  store
    .live((db) => db.items.size)
    .subscribe({ next: (size) => size > 0 && seen['live']!.push(size), complete: () => seen['live']!.push('end') });
  store.consume(({ offset }) => void seen['consume']!.push(offset), { policy: { buffer: 100 } });
  void (async () => {
    for await (const { offset } of store.follow()) seen['follow']!.push(offset);
    seen['follow']!.push('end');
  })();
  return seen;
}

/** The action of a callback at its first call after a write. */
type Act = () => unknown;

/** Each registers `act` as one kind of callback. */
const callbacks: Record<string, (store: Items, act: Act) => unknown> = {
  'a subscriber': (store, act) => store.changes().subscribe(act),
  'a subscriber that reads history': (store, act) => store.changes({ from: 1 }).subscribe(act),
  'a finalizer': (store, act) => {
    const subscription = store
      .changes()
      .pipe(finalize(() => void act()))
      .subscribe(() => subscription.unsubscribe());
  },
  '`where` of a stream': (store, act) => store.changes({ where: () => act() as boolean }).subscribe(),
  '`where` of a follower': (store, act) =>
    void store
      .follow({ where: () => act() as boolean })
      .next()
      .catch(() => undefined),
  '`where` of a consumer': (store, act) =>
    store.consume(() => undefined, { policy: 'latest', where: () => act() as boolean }),
  'a consumer': (store, act) => store.consume(act, { policy: { buffer: 9 } }),
  'an async consumer': (store, act) => store.consume(async () => Promise.resolve(act()), { policy: { buffer: 9 } }),
  'the subscriber of a live query': (store, act) =>
    store.live((db) => db.items.size).subscribe((size) => size > 0 && act()),
  '`equal` of a live query': (store, act) =>
    store.live((db) => db.items.size, { equal: () => act() as boolean }).subscribe(),
  'a live query': (store, act) => store.live((db) => db.items.size > 0 && act()).subscribe(),
  '`onError`': (store) =>
    store.changes().subscribe(() => {
      throw new Error('reported');
    }),
};

/** Finalizers are `() => void`: RxJS ignores what they return. */
const isIgnored = (which: string, action: string) => which === 'a finalizer' && action === 'rejects';

const actions = ['throws', 'rejects', 'unsubscribes', 'closes the store', 'transacts'] as const;

describe.each(Object.keys(callbacks))('%s', (which) => {
  it.each(actions.filter((action) => !isIgnored(which, action)))(
    'that %s does not affect the other subscribers',
    async (action) => {
      let isDone = false;
      const act = (): unknown => {
        if (isDone || store.head === 0) return undefined;
        isDone = true;
        if (action === 'throws') throw new Error('mine');
        if (action === 'rejects') return Promise.reject(new Error('mine'));
        if (action === 'closes the store') store.close();
        if (action === 'transacts') put();
        if (action === 'unsubscribes') (owned as { unsubscribe?(): void; close?(): void } | undefined)?.unsubscribe?.();
        return undefined;
      };
      const store = createStore({ tables, onError: () => (which === '`onError`' ? act() : undefined) });
      const put = () => store.transact((tx) => tx.items.put({ id: `i${store.head}`, n: 0 })).offset;
      const before = subscribeAll(store);
      const owned = callbacks[which]!(store, act);
      const after = subscribeAll(store);
      const waited = store.waitFor(1);
      expect(put()).toBe(1);
      await waited;
      await idle();
      if (action !== 'closes the store') expect(put()).toBe(action === 'transacts' ? 3 : 2);
      store.close();
      await idle();
      expect(isDone).toBe(true);
      const offsets = range(store.head);
      const all = { changes: [...offsets, 'end'], follow: [...offsets, 'end'], consume: offsets };
      expect([before, after]).toMatchObject([all, all]);
      for (const { live } of [before, after]) expect(live!.slice(-2)).toEqual([store.head, 'end']);
    },
  );
});

describe('a filter that writes', () => {
  const putFrom = (store: Store<typeof tables>) => () => {
    if (store.head < 5) store.transact((tx) => tx.items.put({ id: `i${store.head}`, n: 0 }));
    return true;
  };

  it('does not disturb the order of batches while history is read', async () => {
    const store = createStore({ tables });
    for (let i = 0; i < 3; i++) store.transact((tx) => tx.items.put({ id: `i${i}`, n: 0 }));
    const seen: number[][] = [[], [], []];
    store.consume(({ offset }) => void seen[0]!.push(offset), {
      from: 1,
      policy: { buffer: 9 },
      where: putFrom(store),
    });
    store.changes({ from: 1, where: putFrom(store) }).subscribe(({ offset }) => seen[1]!.push(offset));
    const follower = store.follow({ from: 1, where: putFrom(store) });
    store.close();
    for await (const { offset } of follower) seen[2]!.push(offset);
    expect(seen).toEqual([range(5), range(5), range(5)]);
  });
});

describe('a closed store', () => {
  it('ends each subscriber once, even if one of them calls close again', () => {
    const reported: unknown[] = [];
    const store = createStore({ tables, onError: (error) => reported.push(error) });
    const ended: string[] = [];
    const closing = (name: string) => ({
      complete: () => {
        ended.push(name);
        store.close();
      },
    });
    store.live((db) => db.items.size).subscribe(closing('live'));
    store.changes().subscribe(closing('changes'));
    store.changes().subscribe(closing('others'));
    store.close();
    expect([ended, reported]).toEqual([['live', 'changes', 'others'], []]);
  });

  it('releases its folder, even if a finalizer throws', async () => {
    const dir = testFolder();
    const reported: unknown[] = [];
    const store = await openStore({ tables, log: fileLog({ dir }), onError: (error) => reported.push(error) });
    store
      .changes()
      .pipe(
        finalize(() => {
          throw new Error('mine');
        }),
      )
      .subscribe();
    await store.close();
    await (await openStore({ tables, log: fileLog({ dir }) })).close();
    expect(reported).toHaveLength(1);
  });
});

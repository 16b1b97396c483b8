import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  effects,
  openReplica,
  projection,
  table,
  type Batch,
  type Tables,
} from '../../../../src/entries/index.js';
import { editionOf } from '../../../../src/core/edition.js';

const User = t.intersection([t.type({ id: t.string }), t.partial({ mail: t.string })]);
const tables = { users: table(User, { primaryKey: 'id' }) };
const ada = { id: 'ada', mail: 'ada@example.org' };
const target = { table: 'users', key: 'ada' } as const;

function storeWithAda(options: object = {}) {
  const store = createStore({ edition: 2027, mode: 'production', tables, ...options });
  store.transact((tx) => tx.users.insert(ada));
  return store;
}

describe('undefined in a patch', () => {
  const refusal = { reason: 'UndefinedInPatch', table: 'users', path: 'mail' };

  it('is refused in an async transaction, and in a fork with or without its own tables', async () => {
    const store = storeWithAda();
    await expect(
      store.transactAsync((tx) => Promise.resolve(tx.users.update('ada', { mail: undefined }))),
    ).rejects.toMatchObject(refusal);
    for (const fork of [await store.fork(), await store.fork({ tables })]) {
      expect(editionOf(fork)).toBe(2027);
      expect(() => fork.transact((tx) => tx.users.update('ada', { mail: undefined }))).toThrow(
        expect.objectContaining(refusal),
      );
    }
  });

  it('removes a field in an erasure', async () => {
    const store = storeWithAda();
    await store.erase(target, { fields: { mail: undefined } });
    expect(store.now().users.get('ada')).toStrictEqual({ id: 'ada' });
  });

  it('is not refused when memoir retries a parked delivery', async () => {
    const events = { Joined: t.strict({}) };
    let attempts = 0;
    const send = () => (++attempts === 1 ? Promise.reject(new Error('down')) : Promise.resolve());
    const mails = effects({ name: 'mails', events, on: { Joined: send }, retry: { times: 0 } });
    using store = createStore({ edition: 2027, events, effects: [mails], onError: () => undefined });
    store.transact((tx) => tx.emit('Joined', {}));
    await expect.poll(() => store.effects.parked()).toHaveLength(1);
    await store.effects.retry(store.effects.parked()[0]!.key);
    await expect.poll(() => attempts).toBe(2);
  });

  it('clears a field in a fold, also in a rebuild and in the background', async () => {
    const withoutMails = (name: string) =>
      projection({
        name,
        version: 1,
        tables: { [name]: table(User, { primaryKey: 'id' }) },
        sources: tables,
        on: {
          changes: {
            users(tx, { after }) {
              tx[name]!.put(after!);
              tx[name]!.update(after!.id, { mail: undefined });
            },
          },
        },
      });
    const inline = withoutMails('inline');
    const store = storeWithAda({ projections: [inline] });
    await store.rebuild(inline);
    using background = await store.project(withoutMails('background'));
    expect((store.now() as never as Record<string, Map<string, unknown>>)['inline']!.get('ada')).toEqual({ id: 'ada' });
    expect(background.now()['background']!.get('ada')).toEqual({ id: 'ada' });
  });
});

it('records an empty async transaction with an id', async () => {
  const store = storeWithAda();
  expect(await store.transactAsync(() => Promise.resolve(), { id: 'empty' })).toMatchObject({ offset: 2 });
});

describe('erased values', () => {
  it('reach only the streams that ask for them', async () => {
    const store = storeWithAda();
    const seen = new Map<string, Batch<Tables>>();
    const note = (name: string) => (batch: unknown) => void seen.set(name, batch as Batch<Tables>);
    store.changes().subscribe(note('changes'));
    store.changes({ erasures: 'replicate' }).subscribe(note('replicate'));
    const follower = store.follow();
    const followed = follower.next().then(({ value }) => note('follow')(value));
    store.consume(note('consume'), { policy: 'latest' });
    await store.erase(target);
    await followed;
    await follower.return?.();
    await expect.poll(() => seen.size).toBe(4);
    const told = [...seen].filter(([, { meta }]) => JSON.stringify(meta).includes(ada.mail));
    expect(told.map(([name]) => name)).toEqual(['replicate']);
  });

  it.each([
    ['without the edition that follows the store', {}, false],
    ['with the edition whose source passes its options on', { edition: 2027 }, true],
  ] as const)('reach a replica %s', async (_, options, isWrapped) => {
    const store = storeWithAda();
    const replica = openReplica({ tables, ...options });
    const wrapped = { lineage: store.lineage, follow: (given: { readonly from: number }) => store.follow(given) };
    const following = replica.follow(isWrapped ? wrapped : store);
    await replica.store.waitFor(1);
    await store.erase(target);
    await replica.store.waitFor(2);
    await expect.poll(() => JSON.stringify(replica.store.batch(1))).not.toContain(ada.mail);
    replica.close();
    await following;
  });
});

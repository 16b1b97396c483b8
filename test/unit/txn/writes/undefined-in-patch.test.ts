import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore, effects, projection, table } from '../../../../src/entries/index.js';

const User = t.intersection([t.type({ id: t.string }), t.partial({ mail: t.string })]);
const tables = { users: table(User, { primaryKey: 'id' }) };
const ada = { id: 'ada', mail: 'ada@example.org' };
const target = { table: 'users', key: 'ada' } as const;

function storeWithAda(options: object = {}) {
  const store = createStore({ tables, ...options });
  store.transact((tx) => tx.users.insert(ada));
  return store;
}

describe('undefined in a patch', () => {
  const refusal = { reason: 'UndefinedInPatch', table: 'users', path: 'mail' };

  it.each([
    ['memoir/core', createCoreStore],
    ['memoir', createStore as unknown as typeof createCoreStore],
  ])('is refused by a store of %s, which names a way to clear the field that works', (_, create) => {
    const store = create({ tables });
    store.transact((tx) => tx.users.insert(ada));
    const patch = () => store.transact((tx) => tx.users.update('ada', { mail: undefined }));
    expect(patch).toThrow(expect.objectContaining({ code: 'RowInvalid', ...refusal }));
    expect(patch).toThrow('update(key, ({ mail, ...rest }) => rest)');
    expect(store.now().users.get('ada')).toEqual(ada);
    store.transact((tx) => tx.users.update('ada', ({ id }) => ({ id })));
    expect(store.now().users.get('ada')).toStrictEqual({ id: 'ada' });
  });

  it('is refused in an async transaction, and in a fork with or without its own tables', async () => {
    const store = storeWithAda();
    await expect(
      store.transactAsync((tx) => Promise.resolve(tx.users.update('ada', { mail: undefined }))),
    ).rejects.toMatchObject(refusal);
    for (const fork of [await store.fork(), await store.fork({ tables })]) {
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
    using store = createStore({ events, effects: [mails], onError: () => undefined });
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

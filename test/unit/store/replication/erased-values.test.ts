import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  event,
  openReplica,
  projection,
  table,
  type Batch,
  type Tables,
} from '../../../../src/entries/index.js';

const tables = { users: table(t.strict({ id: t.string, mail: t.string }), { primaryKey: 'id' }) };
const ada = { id: 'ada', mail: 'ada@example.org' };
const target = { table: 'users', key: 'ada' } as const;

function storeWithAda() {
  const store = createStore({ tables });
  store.transact((tx) => tx.users.insert(ada));
  return store;
}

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
    ['that follows the store', false],
    ['whose source passes its options on', true],
  ] as const)('reach a replica %s', async (_, isWrapped) => {
    const store = storeWithAda();
    const replica = openReplica({ tables });
    const wrapped = { lineage: store.lineage, follow: (given: { readonly from: number }) => store.follow(given) };
    const following = replica.follow(isWrapped ? wrapped : store);
    await replica.store.waitFor(1);
    await store.erase(target);
    await replica.store.waitFor(2);
    await expect.poll(() => JSON.stringify(replica.store.batch(1))).not.toContain(ada.mail);
    replica.close();
    await following;
  });

  it('leave the tables of a searched projection in a replica that does not fold them', async () => {
    const personal = { table: 'users', key: 'id', fields: { mail: 'erased' } } as const;
    const events = { Asked: event(t.strict({ id: t.string, mail: t.string }), { personal }) };
    const contacts = table(t.strict({ mail: t.string }), { primaryKey: 'mail' });
    const wanted = projection({
      name: 'wanted',
      events,
      tables: { contacts },
      on: {
        Asked(tx, { data: { mail } }) {
          if (mail === 'erased') throw new Error('not a real address');
          tx.contacts.put({ mail });
        },
      },
    });
    const store = createStore({ tables, events, projections: [wanted] });
    store.transact((tx) => tx.emit('Asked', tx.users.insert(ada)));
    const replica = openReplica({ tables: { ...tables, contacts }, events });
    const following = replica.follow(store);
    await replica.store.waitFor(1);
    expect(replica.store.now().contacts.size).toBe(1);
    const { searched, offset } = await store.erase(target, { eraseIn: ['projection:wanted'], texts: [ada.mail] });
    expect(searched).toEqual(['wanted']);
    await replica.store.waitFor(offset);
    expect(replica.store.now().contacts.size).toBe(0);
    expect(JSON.stringify(replica.store.batch(1))).not.toContain(ada.mail);
    replica.close();
    await following;
  });
});

import * as t from 'io-ts';
import { createStore, effects, event, openReplica, table } from 'memoir';
import { describe, expect, it } from 'vitest';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import {
  ada,
  contentOf,
  copies,
  createShop,
  customers,
  events,
  old,
  tables,
} from '../../../support/stores/mailing-shop.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

interface Address {
  readonly Address: unique symbol;
}

describe('erasing fields of a row', () => {
  it('replaces all of their values in the present state and in the history', async () => {
    const store = createShop();
    const view = store.now();
    await eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { fields: { email: 'gone@example.org' } });
    expect(store.now().customers.get('c1')).toEqual({
      id: 'c1',
      name: 'Ada',
      email: 'gone@example.org',
      status: 'active',
      phone: '555-0100',
    });
    for (const offset of [1, 2, 3]) {
      const past = store.asOf(offset);
      expect(past.customers.get('c1')?.email).toBe('gone@example.org');
      expect(past.customers.find('byEmail', 'gone@example.org')?.id).toBe('c1');
      expect(past.customers.find('byEmail', ada)).toBeUndefined();
    }
    expect(store.history('customers', 'c1').map(({ after }) => after?.email)).toEqual(
      expect.arrayContaining(['gone@example.org']),
    );
    expect(contentOf(store)).not.toContain(old);
    expect(view.customers.get('c1')?.email).toBe(ada);
    store.check();
  });

  it('replaces the values in events, metadata, ids, streams and projections, but no parts of words', async () => {
    const store = createShop();
    const { batches, kept } = await store.erase(
      { table: 'customers', key: 'c1' },
      {
        fields: { email: 'gone@example.org' },
        meta: { actor: 'admin' },
        texts: [old, ada],
        eraseIn: ['all:ids', { place: 'all:meta', by: 'about' }, { place: 'all:streams', by: 'mails' }],
        keep: ['tickets'],
      },
    );
    expect(batches).toEqual([1, 2, 3]);
    expect(store.batch(1)).toMatchObject({
      id: expect.stringMatching(/^erased:/),
      meta: { actor: 'gone@example.org' },
    });
    expect(store.batch(3).meta).toEqual({ about: 'c1', note: `<gone@example.org>, not x${ada}` });
    const [mail, other, counted] = store.batch(3).events;
    expect(mail).toEqual({
      type: 'MailSent',
      data: { to: 'gone@example.org', text: '' },
      stream: undefined,
      position: undefined,
    });
    expect(other).toMatchObject({ data: { to: `x${ada}` }, stream: 'mails', position: 1 });
    expect(counted).toMatchObject({ data: { status: 'active' } });
    expect([...store.stream(`mails ${ada}`).read()]).toEqual([]);
    expect(store.now().contacts.get('c1')).toEqual({ id: 'c1', address: '<gone@example.org>', writes: 3 });
    expect([...store.now().mails.scan()]).toEqual([
      { to: 'gone@example.org', last: '' },
      { to: `x${ada}`, last: 'for somebody else' },
    ]);
    expect(() => store.asOf(2).contacts).toThrow('incomplete at offset 2');
    expect(kept).toMatchObject([{ place: 'tickets.text', count: 1 }]);
    expect(store.lastBatch()).toMatchObject({
      meta: { actor: 'admin', erases: { table: 'customers', key: 'c1', fields: ['email'] } },
    });
    const again = store.transact(() => undefined, { id: `signup ${old}`, evenEmpty: false });
    expect(again).toMatchObject({ offset: 1 });
    store.check();
  });

  it('removes optional fields, and keeps the same text in other rows', async () => {
    const store = createShop();
    await store.erase(
      { table: 'customers', key: 'c1' },
      { fields: { phone: undefined, name: 'N. N.' }, keep: ['event:MailSent.text'] },
    );
    expect(store.asOf(1).customers.get('c1')).toEqual({ id: 'c1', name: 'N. N.', email: old, status: 'active' });
    expect(store.asOf(1).customers.get('c2')?.name).toBe('Ada');
    expect(store.batch(3).events[0]?.data).toMatchObject({ text: `Dear Ada, <${ada}> is confirmed` });
    store.check();
  });
});

describe('erasing a whole row', () => {
  it('leaves no trace of it, its key and the rows that are deleted with it', async () => {
    const store = createShop();
    const { offset } = await eraseAsAdvised(store, { table: 'customers', key: 'c1' });
    expect(offset).toBe(4);
    const content = contentOf(store);
    for (const text of [old, `"${ada}`, '"c1"', '"t1"']) expect(content).not.toContain(text);
    expect(store.batch(4)).toMatchObject({
      changes: [{ table: 'mails' }],
      meta: { erases: { table: 'customers', rows: 1 } },
    });
    expect(store.asOf(1).customers.size).toBe(1);
    expect(store.asOf(3).tickets.size).toBe(0);
    expect(store.history('customers', 'c1')).toEqual([]);
    store.check();
  });

  it("nulls references to it in the whole history if they have onDelete: 'setNull'", async () => {
    const orders = table(t.strict({ id: t.string, customer: t.union([t.string, t.null]) }), {
      primaryKey: 'id',
      references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'setNull' } },
    });
    const store = createStore({ tables: { customers, orders } });
    store.transact((tx) => tx.customers.insert({ id: 'c1', name: 'Ada', email: ada, status: 'active' }));
    store.transact((tx) => tx.orders.insert({ id: 'o1', customer: 'c1' }));
    await eraseAsAdvised(store, { table: 'customers', key: 'c1' });
    for (const offset of [2, 3]) expect(store.asOf(offset).orders.get('o1')).toEqual({ id: 'o1', customer: null });
    store.check();
  });

  it('erases the history of a row that was deleted before', async () => {
    const store = createShop();
    store.transact((tx) => tx.customers.delete('c1'));
    const eraseIn = [
      { place: 'all:meta', by: 'about' },
      { place: 'all:streams', by: 'mails' },
    ];
    const { batches, kept } = await eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { eraseIn });
    expect(batches).toEqual([1, 2, 3, 4]);
    expect(store.history('customers', 'c1')).toEqual([]);
    expect([kept, store.history('tickets', 't1')]).toEqual([[], []]);
    expect(contentOf(store)).not.toContain('"c1"');
    store.check();
  });
});

it('a dry run changes nothing, and shows what the erasure then does', async () => {
  const store = createShop();
  const [content, hash] = [contentOf(store), store.stateHash()];
  const { preview, at: _at, ...dry } = await eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { dryRun: true });
  expect([contentOf(store), store.stateHash()]).toEqual([content, hash]);
  expect(preview!.map(({ before }) => before)).toEqual([1, 2, 3].map((offset) => store.batch(offset)));
  const receipt = await eraseAsAdvised(store, { table: 'customers', key: 'c1' });
  expect(receipt).toEqual({ ...dry, at: store.batch(4).at, holders: receipt.holders });
  const labelsOf = ({ id, meta, events: all }: { id: unknown; meta: unknown; events: unknown }) => [id, meta, all];
  expect(preview!.map(({ after }) => labelsOf(after))).toEqual(
    [1, 2, 3].map((offset) => labelsOf(store.batch(offset))),
  );
});

describe('a store from which values are erased', () => {
  it('leaves the history of rows alone that have expired and are not deleted yet', async () => {
    let now = 0;
    const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
    const store = createStore({ tables: { ...tables, locks }, clock: () => now, expiry: 'transactions' });
    store.transact((tx) => tx.locks.insert({ id: 'l1', until: 10 }));
    store.transact((tx) => tx.customers.insert({ id: 'c1', name: 'Ada', email: old, status: 'active' }));
    now = 10;
    expect((await eraseAsAdvised(store, { table: 'customers', key: 'c1' })).batches).toEqual([2]);
    expect([store.history('locks', 'l1').length, store.now().locks.size]).toEqual([1, 1]);
    store.check();
  });

  it('goes on meanwhile, and tells its live queries', async () => {
    const store = createShop();
    const emails: unknown[] = [];
    store.live((db) => db.customers.get('c1')?.email).subscribe((email) => emails.push(email));
    const erasing = eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { fields: { email: 'x@example.org' } });
    store.transact((tx) => tx.customers.update('c2', { email: 'new@example.org' }));
    const { offset } = await erasing;
    expect(emails).toEqual([ada, 'x@example.org']);
    expect(offset).toBe(5);
    store.check();
  });

  it('names open views, which still show the old values', async () => {
    const store = createShop();
    const view = store.asOf(1, { label: 'report' });
    const { holders } = await eraseAsAdvised(store, { table: 'customers', key: 'c1' });
    expect(holders).toContainEqual(expect.objectContaining({ label: 'report', offset: 1 }));
    expect(view.customers.get('c1')?.email).toBe(old);
    view.close();
    store.check();
  });

  it('passes the erasure on to its replicas, which get the same state', async () => {
    const store = createShop();
    const replica = openReplica({ tables, events, projections: [copies], stateHash: true });
    const following = replica.follow(store);
    await replica.store.waitFor(store.head);
    await eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { fields: { email: 'x@example.org' } });
    await eraseAsAdvised(store, { table: 'customers', key: 'c2' });
    await replica.store.waitFor(store.head);
    expect(replica.store.batch(1)).toEqual(store.batch(1));
    expect(replica.store.stateHash()).toBe(store.stateHash());
    expect(contentOf(replica.store as never)).toBe(contentOf(store));
    replica.store.check();
    replica.close();
    await following;
  });

  it('erases the values from a projection that follows the store, even if the projection lags', async () => {
    const store = createShop();
    const follower = await store.project(copies, { batches: 1 });
    for (let i = 0; i < 5; i++)
      store.transact((tx) => {
        tx.customers.update('c1', { phone: String(i) });
        tx.emit('MailSent', { to: ada, text: `mail ${i} to ${ada}` });
      });
    await eraseAsAdvised(
      store,
      { table: 'customers', key: 'c1' },
      { fields: { email: 'gone@example.org' }, eraseIn: [{ place: 'all:meta', by: 'about' }] },
    );
    store.transact((tx) => tx.customers.update('c2', { phone: '1' }));
    await follower.waitFor(store.head);
    const leftTexts = async () => {
      const rows = [...follower.now().contacts.scan(), ...follower.now().mails.scan()];
      const past = await Array.fromAsync({ length: follower.head - follower.retainedFrom + 1 }, (_, i) => {
        const offset = follower.retainedFrom + i;
        return follower.batch(offset);
      });
      const all = JSON.stringify([rows, past]);
      return [`"${ada}`, `<${ada}`, old].filter((text) => all.includes(text));
    };
    await expect.poll(leftTexts).toEqual([]);
    expect(follower.now().contacts.get('c1')?.address).toBe('<gone@example.org>');
    follower.check();
    follower.close();
  });

  it('needs a snapshot to update a replica that has the erased row and missed the erasure', async () => {
    const store = createShop();
    const { onError, warnings } = collectWarnings();
    const replica = openReplica({ tables, events, projections: [copies], lineage: store.lineage, onError });
    for (const offset of [1, 2]) replica.apply(store.batch(offset));
    await eraseAsAdvised(store, { table: 'customers', key: 'c1' });
    replica.apply(store.batch(3));
    expect(await warnings()).toEqual([]);
    expect(() => replica.apply(store.batch(4))).toThrow('restore a snapshot');
    await replica.restore(await store.snapshot().toBytes());
    expect([...replica.store.now().customers.scan()]).toEqual([...store.now().customers.scan()]);
    replica.close();
  });

  it('rebuilds past states without the values, also from checkpoints', async () => {
    const store = createStore({ tables, history: { batches: 10, checkpointEvery: 20 } });
    const put = (i: number): unknown =>
      store.transact((tx) =>
        tx.customers.put({ id: `c${i % 7}`, name: 'N', email: `mail-${i}@x.org`, status: 'active' }),
      );
    for (let i = 0; i < 100; i++) put(i);
    await expect.poll(() => store.stats().history.checkpoints).toBeGreaterThan(0);
    await eraseAsAdvised(store, { table: 'customers', key: 'c3' }, { fields: { email: 'gone@x.org' } });
    for (let i = 100; i < 200; i++) put(i);
    await expect.poll(() => store.stats().history.checkpoints).toBeGreaterThan(0);
    for (const offset of [4, 30, 95, 101, 110, 201]) {
      const emails = [...store.asOf(offset).customers.scan()].map(({ id, email }) => [id, email]);
      const newest = (id: number): number => {
        let i = offset > 101 ? offset - 2 : Math.min(offset, 100) - 1;
        while (i % 7 !== id) i--;
        return i;
      };
      const expected = Array.from({ length: Math.min(7, offset) }, (_, id) => {
        const i = newest(id);
        return [`c${id}`, id === 3 && i < 100 ? 'gone@x.org' : `mail-${i}@x.org`];
      });
      expect(emails).toEqual(expected);
    }
    store.check();
  });

  it('erases values from the pending deliveries of effects', async () => {
    const sent: unknown[] = [];
    let isDown = true;
    const mail = effects({
      name: 'mail',
      events,
      retry: { firstMs: 1, maxMs: 1 },
      on: {
        MailSent: ({ data }) => {
          if (isDown) throw new Error('the mail server is down');
          sent.push(data.to);
        },
      },
    });
    const store = createStore({ tables, events, effects: [mail], onError: () => undefined });
    store.transact((tx) => tx.customers.insert({ id: 'c1', name: 'Ada', email: ada, status: 'active' }));
    store.transact((tx) => tx.emit('MailSent', { to: ada, text: '' }), { id: 'mail 1', meta: { actor: ada } });
    await eraseAsAdvised(store, { table: 'customers', key: 'c1' }, { fields: { email: 'gone@example.org' } });
    expect(JSON.stringify([store.batch(2), store.effects.due('mail')])).not.toContain(ada);
    isDown = false;
    await store.effects.idle();
    expect(sent).toEqual(['gone@example.org']);
    store.check();
    store.close();
  });

  it('refuses a replacement that does not fit an event, and changes nothing', async () => {
    const isAddress = (value: string): value is t.Branded<string, Address> => value.includes('@');
    const Address = t.brand(t.string, isAddress, 'Address');
    const MailSent = event(t.strict({ to: Address }), { personal: [] });
    const store = createStore({ tables: { customers }, events: { MailSent } });
    store.transact((tx) => {
      tx.customers.insert({ id: 'c1', name: 'Ada', email: ada, status: 'active' });
      tx.emit('MailSent', { to: ada as t.Branded<string, Address> });
    });
    const target = { table: 'customers', key: 'c1' } as const;
    const to = { place: 'event:MailSent.to', by: 'to' };
    await expect(store.erase(target, { eraseIn: [to] })).rejects.toMatchObject({
      code: 'EventInvalid',
      event: 'MailSent',
    });
    expect([store.head, store.batch(1).events[0]?.data.to]).toEqual([1, ada]);
    await store.erase(target, { eraseIn: [{ ...to, value: 'nobody@example.org' }] });
    expect(store.batch(1).events[0]?.data.to).toBe('nobody@example.org');
    store.check();
  });

  it('rejects with the errors of the transaction, and changes nothing', async () => {
    const store = createShop();
    const target = { table: 'customers', key: 'c1' } as const;
    await expect(eraseAsAdvised(store, target, { fields: { email: 'other@example.org' } })).rejects.toMatchObject({
      code: 'UniqueViolation',
    });
    await expect(eraseAsAdvised(store, target, { fields: { email: 7 as never } })).rejects.toMatchObject({
      code: 'RowInvalid',
    });
    await expect(eraseAsAdvised(store, target, { fields: { id: 'c9' } })).rejects.toMatchObject({ code: 'KeyChanged' });
    await expect(
      eraseAsAdvised(store, { table: 'customers', key: 'c9' }, { fields: { email: 'x' } }),
    ).rejects.toMatchObject({
      code: 'RowNotFound',
      message: expect.stringContaining('erase it without `fields`'),
    });
    await expect(eraseAsAdvised(store, { table: 'contacts', key: 'c1' })).rejects.toMatchObject({
      code: 'OptionInvalid',
    });
    for (const options of [
      { fields: {} },
      { texts: [''] },
      { texts: ['\ud800'] },
      { texts: 'a' },
      { field: 1 },
      { meta: 1 },
      { dryRun: 'yes' },
    ])
      await expect(eraseAsAdvised(store, target, options as never)).rejects.toMatchObject({ name: 'MemoirError' });
    await expect(eraseAsAdvised(store, { table: 'nothing', key: 1 })).rejects.toThrow('no table');
    expect(store.head).toBe(3);
    expect(contentOf(store)).toContain(old);
    store.check();
  });
});

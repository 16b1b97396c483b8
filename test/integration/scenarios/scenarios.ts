// The manual's main tasks. No scenario knows its deployment.
// Each key is a row of the table in docs/reference/deployments.md.
import { deciderStateAt, readAt, table, upgrade, type FactOf, type ViewOf } from 'memoir';
import { commandOn } from 'memoir/commands';
import { queryOn } from 'memoir/query';
import { replay } from 'memoir/replay';
import { firstValueFrom, merge, mergeMap, take, tap, toArray } from 'rxjs';
import { expect, vi } from 'vitest';
import * as z from 'zod';

import { commandsWithFee, contacts, Customer, ordered, points, shop, statements } from './shop.js';
import type { ShopStore, Site } from './site.js';

const ada = (amount: number) => ({ customer: 'ada', amount });

/** Subscribes in every process, and acknowledges the next `count` payments. */
function nextPayments(site: Site, count: number) {
  const messages = merge(...site.stores().map((store) => store.changes({ name: 'broker', events: ['Paid'], from: 1 })));
  return firstValueFrom(
    messages.pipe(
      tap((message) => message.ack()),
      mergeMap(({ events }) => events.map(({ data }) => data)),
      take(count),
      toArray(),
    ),
  );
}

const EMAILS = ['ada@school.example', 'ada@home.example', 'ada@work.example', 'ada@club.example'];

/** Returns the offset of each batch. */
const registerEmails = (site: Site) => Array.fromAsync(EMAILS, (email) => site.run('register', { id: 'ada', email }));

/** Asks about Ada's addresses with each read of the past. */
async function expectEmails(store: ShopStore, offsets: readonly number[]): Promise<void> {
  const [from, second, to] = offsets as [number, number, number];
  const emailIn = (db: ViewOf<ShopStore>) => db.customers.get('ada')?.email;
  expect(await readAt(store, from, emailIn)).toBe(EMAILS[0]);
  using view = await store.asOf(from);
  expect(emailIn(view)).toBe(EMAILS[0]);
  expect((await store.history('customers', 'ada')).map(({ after }) => after?.email)).toEqual(EMAILS);
  expect(await store.diff(from, to, { tables: ['customers'] })).toMatchObject([
    { before: { email: EMAILS[0] }, after: { email: EMAILS[2] } },
  ]);
  expect((await store.firstWhere((db) => emailIn(db) === EMAILS[1]))?.offset).toBe(second);
  const stepped = await Array.fromAsync(store.steps({ from, to }), (step) => emailIn(step.view));
  expect([...new Set(stepped)]).toEqual(EMAILS.slice(0, 3));
  expect((await store.batch(from)).events).toMatchObject([{ data: { email: EMAILS[0] } }]);
  const events = await Array.fromAsync(store.stream('registrations').read());
  expect(events).toMatchObject(EMAILS.map((email) => ({ data: { email } })));
}

export const SCENARIOS = {
  async 'resume a named subscription'(site) {
    const store = await site.deploy(shop);
    const offset = await site.run('pay', ada(1));
    expect(await nextPayments(site, 1)).toEqual([ada(1)]);
    await expect.poll(() => store.consumers()[0]?.offset).toBeGreaterThanOrEqual(offset);

    await site.run('pay', ada(2));
    await site.deploy(shop);
    await site.run('pay', ada(3));
    expect(await nextPayments(site, 2)).toEqual([ada(2), ada(3)]);
  },

  async 'read the past'(site) {
    const store = await site.deploy(shop);
    await expectEmails(store, await registerEmails(site));
  },

  async 'read the past after a restart'(site) {
    await site.deploy(shop);
    const offsets = await registerEmails(site);
    await expectEmails(await site.deploy(shop), offsets);
  },

  async 'read the past state of a decider'(site) {
    const pay = commandOn(shop.tables, shop.events)(
      z.object({ customer: z.string(), amount: z.int() }),
      (tx, payment) => void tx.emit('Paid', payment, { stream: payment.customer }),
      { allow: true, personal: [] },
    );
    const store = await site.deploy({ ...shop, commands: { ...shop.commands, pay } });
    const offsets = [];
    for (const amount of [1, 20, 300, 4000]) offsets.push(await site.run('pay', ada(amount)));

    const evolve = (sum: number, event: FactOf<typeof shop.events>) =>
      sum + (event.type === 'Paid' ? event.data.amount : 0);
    const past = await deciderStateAt(store, offsets[1]!, 'ada', { initialState: () => 0, evolve });
    expect(past).toEqual({ state: 21, position: 2 });
  },

  async 'check a projection in a transaction'(site) {
    const totals = ordered();
    const order = commandOn({ ...shop.tables, ...totals.tables })(
      z.object({ customer: z.string(), amount: z.int() }),
      (tx, { customer, amount }) => {
        for (let i = 0; i < amount; i++)
          if (!tx.ordered.has(customer)) tx.orders.insert({ id: tx.nextId('orders'), customer, total: 1 });
      },
      { allow: true, personal: [] },
    );
    const store = await site.deploy({ ...shop, projections: [totals], commands: { ...shop.commands, order } });
    using logged = vi.spyOn(console, 'error').mockReturnValue();
    // The second check would miss the first order.
    await expect(site.run('order', ada(2))).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect(String(logged.mock.calls)).toContain('reads ordered after it has written to orders');
    await site.run('order', ada(1));
    expect(store.now().orders.size).toBe(1);
  },

  async 'read through the store in concurrent transactions'(site) {
    let stores: readonly ShopStore[] = [];
    // The nodes of a cluster share this handler. It finds the store of its own node by the requests applied so far.
    const storeAfter = (requests: number) =>
      stores.find((store) => store.read((db) => db.customers.size) === requests) ?? stores[0]!;
    const order = commandOn(shop.tables)(
      z.object({ customer: z.string(), amount: z.int() }),
      (tx, { customer, amount }) => {
        const isFirst = storeAfter(tx.customers.size).read((db) => db.orders.size === 0);
        if (isFirst) tx.orders.insert({ id: tx.nextId('orders'), customer, total: amount });
        tx.customers.insert({ id: `request ${amount}`, email: '' });
      },
      { allow: true, personal: [] },
    );
    await site.deploy({ ...shop, commands: { ...shop.commands, order } });
    stores = site.stores();
    await Promise.all([1, 2, 3, 4].map((amount) => site.run('order', ada(amount))));
    for (const store of site.stores()) expect(store.now().orders.size).toBe(1);
  },

  async 'add and change a projection of rows'(site) {
    await site.deploy(shop);
    for (const amount of [1, 20]) await site.run('order', ada(amount));

    const added = await site.deploy({ ...shop, projections: [ordered()] });
    expect(added.now().ordered.get('ada')).toMatchObject(ada(21));

    const changed = await site.deploy({ ...shop, projections: [ordered({ version: 2, totalMin: 10 })] });
    await site.run('order', ada(300));
    expect(changed.now().ordered.get('ada')).toMatchObject(ada(320));
  },

  async 'repair a forgotten version'(site) {
    await site.deploy({ ...shop, projections: [ordered()] });
    for (const amount of [1, 20]) await site.run('order', ada(amount));

    const changed = await site.deploy({ ...shop, projections: [ordered({ totalMin: 10 })] });
    await expect.poll(() => changed.now().ordered.get('ada')).toMatchObject(ada(20));
  },

  async 'add a projection of past events'(site) {
    await site.deploy(shop);
    for (const amount of [1, 20]) await site.run('pay', ada(amount));

    const store = await site.deploy({ ...shop, projections: [points()] });
    await site.run('pay', ada(300));
    expect(store.now().points.get('ada')).toEqual(ada(321));
  },

  async 'change a projection of past events'(site) {
    await site.deploy({ ...shop, projections: [points()] });
    for (const amount of [1, 20]) await site.run('pay', ada(amount));

    const changed = await site.deploy({ ...shop, projections: [points({ version: 2, rate: 2 })] });
    await site.run('pay', ada(300));
    expect(changed.now().points.get('ada')).toEqual(ada(642));

    const rolledBack = await site.deploy({ ...shop, projections: [points()] });
    expect(rolledBack.now().points.get('ada')).toEqual(ada(321));
  },

  async 'chain projections'(site) {
    const store = await site.deploy({ ...shop, projections: [points(), statements] });
    for (const amount of [1, 20, 300]) await site.run('pay', ada(amount));
    expect(store.now().statements.get('ada')?.balances).toEqual([1, 21, 321]);
  },

  async 'change the source of a chain'(site) {
    await site.deploy({ ...shop, projections: [points(), statements] });
    for (const amount of [1, 20]) await site.run('pay', ada(amount));

    const store = await site.deploy({ ...shop, projections: [points({ version: 2, rate: 2 }), statements] });
    await site.run('pay', ada(300));
    expect(store.now().statements.get('ada')?.balances).toEqual([2, 42, 642]);
  },

  async 'ask a new projection about the past'(site) {
    await site.deploy(shop);
    const offsets = [await site.run('pay', ada(1)), await site.run('pay', ada(20))];

    const added = await site.deploy({ ...shop, projections: [points(), statements] });
    async function expectPast(balances: readonly number[]): Promise<void> {
      for (const store of site.stores() as unknown as (typeof added)[]) {
        for (const [i, offset] of offsets.entries())
          expect(await readAt(store, offset, (db) => db.statements.get('ada')?.balances)).toEqual(
            balances.slice(0, i + 1),
          );
        expect((await store.history('points', 'ada')).map(({ after }) => after?.amount)).toEqual(balances);
      }
    }
    await expectPast([1, 21]);
    offsets.push(await site.run('pay', ada(300)));

    await site.deploy({ ...shop, projections: [points({ version: 2, rate: 2 }), statements] });
    await expectPast([2, 42, 642]);
    // Access rules judge the recomputed rows. The old fold had 1 and 21 in these states.
    const access = { points: { read: { amount: { gt: 30 } }, past: true } };
    const query = queryOn(points().tables)('points');
    for (const rows of await site.readServed(query, offsets[0]!, access)) expect(rows).toEqual([]);
    for (const rows of await site.readServed(query, offsets[1]!, access)) expect(rows).toEqual([ada(42)]);

    await site.backUp();
    await site.run('pay', ada(50_000));
    await site.restore();
    offsets.push(await site.run('pay', ada(4000)));
    await expectPast([2, 42, 642, 8642]);
  },

  async 'deploy with an online rebuild'(site) {
    await site.deploy({ ...shop, projections: [points()] });
    for (const amount of [1, 20]) await site.run('pay', ada(amount));

    const store = await site.deploy({ ...shop, projections: [points({ version: 2, rate: 2 })], rebuild: 'online' });
    await site.run('pay', ada(300));
    await store.waitForRebuilds();
    expect(store.now().points.get('ada')).toEqual(ada(642));
  },

  async 'rebuild a projection without a restart'(site) {
    const store = await site.deploy({ ...shop, projections: [points()] });
    for (const amount of [1, 20]) await site.run('pay', ada(amount));

    await Promise.all([store.rebuild(points({ version: 2, rate: 2 })), site.run('pay', ada(300))]);
    expect(store.now().points.get('ada')).toEqual(ada(642));
  },

  async 'run a projection in the background'(site) {
    const store = await site.deploy({ ...shop, projections: [points()] });
    for (const amount of [1, 20, 300]) await site.run('pay', ada(amount));

    const report = await store.project(statements);
    await report.waitFor(await site.run('pay', ada(4000)));
    expect(report.now().statements.get('ada')?.balances).toEqual([1, 21, 321, 4321]);
  },

  async 'undo and redo'(site) {
    const store = await site.deploy({ ...shop, projections: [ordered()] });
    const mistake = await store.batch(await site.run('order', ada(4000)));
    for (const amount of [1, 20, 300]) await site.run('order', ada(amount));

    const undone = await store.undo(mistake);
    expect(store.now().orders.has(1)).toBe(false);
    expect(store.now().ordered.get('ada')).toMatchObject(ada(321));

    await store.undo(undone);
    expect(store.now().ordered.get('ada')).toMatchObject(ada(4321));
  },

  async 'replay and merge'(site) {
    const store = await site.deploy({ ...shop, commands: commandsWithFee(50), projections: [ordered()] });
    const firstBad = await site.run('order', ada(100));
    for (const amount of [200, 300]) await site.run('order', ada(amount));

    using fork = await store.fork({ at: firstBad - 1 });
    await replay(store, { onto: fork, commands: commandsWithFee(5) });
    await site.run('order', ada(400));
    await store.merge(fork, { catchUp: true });
    expect(Array.from(store.now().orders.scan(), ({ total }) => total)).toEqual([105, 205, 305, 405]);
    expect(store.now().ordered.get('ada')).toMatchObject(ada(1020));
  },

  async 'erase a person'(site) {
    const release = { ...shop, projections: [contacts] as const };
    const store = await site.deploy(release);
    for (const id of ['ada', 'bob', 'eve']) await site.run('register', { id, email: `${id}@example.org` });
    const copy = new Map<string, string | undefined>();
    const copying = store.changes({ initial: true, tables: ['customers'] }).subscribe((message) => {
      if (message.marker === 'reset') copy.clear();
      for (const { key, after } of message.changes) copy.set(key, after?.email);
      message.ack();
    });
    await expect.poll(() => copy.size).toBe(3);
    const streamed: unknown[] = [];
    copying.add(store.changes({ markers: true }).subscribe((item) => streamed.push(item)));

    const receipt = await store.erase({ table: 'customers', key: 'ada' }, { fields: { email: 'erased' } });
    await expect.poll(() => copy.get('ada')).toBe('erased');
    copying.unsubscribe();
    expect(JSON.stringify(streamed)).toContain('erases');
    expect(JSON.stringify(streamed)).not.toContain('ada@example.org');
    expect(receipt.kept).toEqual([]);
    const log = JSON.stringify(await firstValueFrom(store.changes({ from: 1 }).pipe(take(store.head), toArray())));
    expect(log).not.toContain('ada@example.org');
    expect(log).toContain('bob@example.org');

    const db = (await site.deploy(release)).now();
    expect([db.customers.get('ada')?.email, db.contacts.get('ada')?.email]).toEqual(['erased', 'erased']);
  },

  async 'rename a field, and roll back'(site) {
    const customers = table(z.object({ id: z.string(), address: z.string() }), {
      primaryKey: 'id',
      fields: { address: { aliases: ['email'] } },
    });
    const tables = { ...shop.tables, customers };
    const register = commandOn(tables)(Customer, (tx, { id, email }) => void tx.customers.put({ id, address: email }), {
      allow: true,
    });
    await site.deploy(shop);
    await site.run('register', { id: 'ada', email: 'ada@example.org' });

    const renamed = await site.deploy({ ...shop, tables, commands: { register } });
    expect(renamed.now().customers.get('ada')?.address).toBe('ada@example.org');
    await site.run('register', { id: 'bob', email: 'bob@example.org' });

    const rolledBack = await site.deploy(shop);
    const emails = Array.from(rolledBack.now().customers.scan(), ({ email }) => email);
    expect(emails).toEqual(['ada@example.org', 'bob@example.org']);
  },

  async 'move data with an upgrade'(site) {
    const tables = { ...shop.tables, logins: table(Customer, { primaryKey: 'email' }) };
    const addLogins = upgrade({
      name: 'add logins',
      from: { customers: shop.tables.customers },
      to: tables,
      run(old, tx) {
        for (const customer of old.customers.scan()) tx.logins.insert(customer);
      },
    });
    await site.deploy(shop);
    await site.run('register', { id: 'ada', email: 'ada@example.org' });

    const store = await site.deploy({ ...shop, tables, upgrades: [addLogins] });
    expect(store.now().logins.get('ada@example.org')?.id).toBe('ada');
  },

  async 'back up and restore'(site) {
    await site.deploy({ ...shop, projections: [ordered()] });
    await site.run('order', ada(1));
    await site.backUp();
    await site.run('order', ada(20));

    const store = await site.restore();
    await site.run('order', ada(300));
    expect([...store.now().orders.scan()]).toMatchObject([
      { id: 1, total: 1 },
      { id: 2, total: 300 },
    ]);
  },

  async 'read the past after a restore'(site) {
    await site.deploy(shop);
    const first = await site.run('order', ada(1));
    for (const amount of [20, 300, 4000]) await site.run('order', ada(amount));
    await site.backUp();

    const store = await site.restore();
    expect(await readAt(store, first, (db) => db.orders.size)).toBe(1);
  },
} satisfies Record<string, (site: Site) => Promise<void>>;

export type Task = keyof typeof SCENARIOS;

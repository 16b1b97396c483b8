import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { count, groupBy } from '../../../src/entries/folds.js';
import { effects, event, openStore, table } from '../../../src/entries/index.js';
import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { sharedLog, type SharedLogOptions } from '../../../src/storage/blocks/shared-log.js';
import { platform } from '../../../src/platform/platform.js';
import { eraseAsAdvised } from '../stores/erase-as-advised.js';

/** A new, empty log. */
export interface ErasableLog {
  connect(): Promise<BlockStore>;
  /** All bytes that the database has of it, as Latin-1. */
  content(): Promise<string>;
}

const tables = {
  people: table(t.strict({ id: t.string, email: t.string, visits: t.number }), { primaryKey: 'id' }),
};
const events = {
  MailSent: event(t.strict({ to: t.string }), {
    personal: {
      table: 'people',
      key: ({ to }) => to.replace(/@.*/, '-id'),
      fields: { to: 'erased' },
      from: { to: 'email' },
    },
  }),
};

const byEmail = groupBy({ name: 'byEmail', of: tables, by: 'email', measures: { n: count() } });
const byVisits = groupBy({ name: 'byVisits', of: tables, by: 'visits', measures: { n: count() } });

const person = (name: string) => ({ id: `${name}-id`, email: `${name}@example.org`, visits: 0 });
const rowOf = (name: string) => ({ table: 'people', key: `${name}-id` }) as const;
/** Her key or her address. The three letters alone are also in random hexadecimal ids. */
/** Not `ada@` alone: a random id can end in these hexadecimal digits, and `@` is the length of the next one in Avro. */
export const ADA = /ada-id|ada@example/;
const EMAIL = { fields: { email: 'gone@example.org' } };

type Adapt = (store: BlockStore) => void;

async function open(log: ErasableLog, options: Partial<SharedLogOptions> = {}, adapt?: Adapt, more = {}) {
  const connect = async (): Promise<BlockStore> => {
    const blocks = await log.connect();
    adapt?.(blocks);
    return blocks;
  };
  const plan = sharedLog(connect, { name: 'test', writers: 'many', ...options });
  const store = await openStore({
    tables,
    events,
    log: plan,
    retain: 'all',
    ...more,
    stateHash: true,
    onError: (error) => errors.push(error),
  });
  onTestFinished(() => store.close());
  return store;
}

type Store = Awaited<ReturnType<typeof open>>;

let errors: unknown[] = [];

const visit = (store: Store, name: string) =>
  store.transact((tx) => tx.people.update(`${name}-id`, (row) => ({ ...row, visits: row.visits + 1 })));

async function fill(store: Store, names = ['ada', 'grace']): Promise<void> {
  errors = [];
  for (const name of names) {
    await store.transact((tx) => {
      tx.people.insert(person(name));
      tx.emit('MailSent', { to: person(name).email });
    });
    await visit(store, name);
  }
}

/** The rows and batches that a store has in memory. */
async function memoryOf(store: Pick<Store, 'now' | 'batch' | 'head' | 'stats'>): Promise<string> {
  const { head } = store;
  const batches = await Array.fromAsync({ length: store.stats().log.batches }, (_, i) => store.batch(head - i));
  return JSON.stringify([[...store.now().people.scan()], batches]);
}

/** Holds up calls until it is opened. */
function gate() {
  let [arrive, release] = [(): void => undefined, (): void => undefined];
  const reached = new Promise<void>((resolve) => (arrive = resolve));
  const released = new Promise<void>((resolve) => (release = resolve));
  const pass = (): Promise<void> => {
    arrive();
    return released;
  };
  return { reached, release, pass };
}

/** Holds up the transaction of a block store that has a number, counted from when `count` is called. */
function heldTransaction(number: number) {
  const held = gate();
  let left = Infinity;
  const adapt: Adapt = (store) => {
    const transaction = store.transaction!.bind(store);
    store.transaction = async (work, ...more) => {
      if (--left === 0) await held.pass();
      return transaction(work, ...more);
    };
  };
  return { ...held, adapt, count: () => void (left = number) };
}

/** Tests `erase` on a shared log whose block store has `transaction`. */
export function sharedErasure(create: () => ErasableLog): void {
  it.each([
    ['one', EMAIL],
    ['many', {}],
  ] as const)('erases from the database and from every process, with %s writing', async (writers, options) => {
    const log = create();
    const [first, second] = [await open(log, { writers }), await open(log, { writers })];
    const plan = sharedLog(() => log.connect(), { name: 'test' });
    await using reader = await openStore({ tables, events, log: plan, readOnly: true });
    await fill(first);
    await first.saveSnapshot();
    await Promise.all([second.sync(), reader.waitFor(first.head)]);
    const seen: unknown[] = [];
    second
      .changes({ erasures: 'handled' })
      .subscribe({ next: ({ offset }) => seen.push(offset), error: (error) => seen.push(error) });
    expect([await log.content(), await memoryOf(second)].join()).toMatch(/ada@.*ada@/s);

    const { offset, batches, files, notReached } = await eraseAsAdvised(first, rowOf('ada'), options);
    expect([offset, batches, files.rewritten.length]).toEqual([5, [1, 2], 3]);
    expect(notReached.join()).toMatch(/backups.*other processes/);
    await visit(first, 'grace');
    await Promise.all([second.sync(), reader.waitFor(first.head)]);
    const third = await open(log, { writers });
    for (const text of [await log.content(), ...(await Array.fromAsync([first, second, third, reader], memoryOf))]) {
      expect(text).not.toContain('ada@example');
      expect(text).toContain('grace@');
    }
    expect([second.stateHash(), third.stateHash()]).toEqual([first.stateHash(), first.stateHash()]);
    expect([seen, second.lineage, errors]).toEqual([[5, 6], first.lineage, []]);
  });

  it('erases in several processes at once, while all of them write', { timeout: 60_000 }, async () => {
    const log = create();
    const names = ['ada', 'grace', 'edsger'];
    const join = () => open(log, {}, undefined, { projections: [byEmail, byVisits] });
    const stores = [await join(), await join(), await join()];
    await fill(stores[0]!, [...names, 'alan']);
    await Promise.all(stores.map((store) => store.sync()));
    const ending = new AbortController();
    let visits = 1;
    const clients = [...stores, ...stores].map(async (store, i) => {
      for (let n = 0; n < 20 && !ending.signal.aborted; n++, await platform.wait(10)) {
        await visit(store, i === 0 ? 'ada' : 'alan');
        if (i > 0) visits++;
      }
    });
    await Promise.all(stores.map((store, i) => eraseAsAdvised(store, rowOf(names[i]!), EMAIL))).finally(() =>
      ending.abort(),
    );
    await Promise.all(clients);
    for (const store of [...stores, await join()]) {
      await store.sync();
      store.check();
      expect(await memoryOf(store)).not.toMatch(/(ada|grace|edsger)@example/);
      expect([store.now().people.get('alan-id')!.visits, store.stateHash()]).toEqual([visits, stores[0]!.stateHash()]);
    }
    expect(await log.content()).not.toMatch(/(ada|grace|edsger)@example/);
    expect(errors).toEqual([]);
  });

  it('gets its turn against a process that never pauses, although it is slow', { timeout: 60_000 }, async () => {
    const log = create();
    const slow = await open(log, {}, (store) => {
      const transaction = store.transaction!.bind(store);
      store.transaction = (work) => platform.wait(300).then(() => transaction(work));
    });
    const busy = await open(log);
    await fill(busy);
    const ending = new AbortController();
    const erasing = eraseAsAdvised(slow, rowOf('ada')).finally(() => ending.abort());
    for (; !ending.signal.aborted; await platform.wait(20)) await visit(busy, 'grace');
    await erasing;
    expect([ADA.test(await log.content()), errors]).toEqual([false, []]);
  });

  it('erases from a process that lags behind and gets rewritten blocks', async () => {
    const log = create();
    const first = await open(log);
    await fill(first);
    const held = gate();
    const late = await open(log, {}, (store) => {
      const follow = store.follow.bind(store);
      store.follow = async function* (from, signal) {
        await held.pass();
        yield* follow(from, signal);
      };
    });
    await visit(first, 'ada');
    await eraseAsAdvised(first, rowOf('ada'));
    held.release();
    await late.sync();
    expect(await memoryOf(late)).not.toMatch(ADA);
    expect([late.stateHash(), errors]).toEqual([first.stateHash(), []]);
  });

  it.each([1, 2])('keeps out a snapshot that another process began before the erasure (write %i)', async (write) => {
    const log = create();
    const held = heldTransaction(write);
    const [first, second] = [await open(log), await open(log, {}, held.adapt)];
    await fill(first);
    await second.sync();
    held.count();
    const saving = second.saveSnapshot();
    await held.reached;
    await eraseAsAdvised(first, rowOf('ada'), EMAIL);
    held.release();
    await expect(saving).rejects.toMatchObject({ code: 'Conflict' });
    expect(await log.content()).not.toContain('ada@example');
    await second.sync();
    expect(await second.saveSnapshot()).toBe(first.head);
  });

  it('rewrites a snapshot that another process saves during the erasure', async () => {
    const log = create();
    const held = heldTransaction(1);
    const [first, second] = [await open(log, {}, held.adapt), await open(log)];
    await fill(first);
    await second.sync();
    held.count();
    const erasing = eraseAsAdvised(first, rowOf('ada'), EMAIL);
    await held.reached;
    await second.saveSnapshot();
    held.release();
    expect((await erasing).files.rewritten).toContainEqual(expect.stringContaining('snapshots/'));
    expect(await log.content()).not.toContain('ada@example');
    expect([(await open(log)).stateHash(), errors]).toEqual([first.stateHash(), []]);
  });

  it('begins again if another erasure rewrites the blocks that it reads last', async () => {
    const log = create();
    const [staging, reading] = [heldTransaction(1), gate()];
    let isLast = false;
    const first = await open(log, {}, (store) => {
      staging.adapt(store);
      const read = store.read.bind(store);
      store.read = async function* (from, to) {
        if (isLast) await reading.pass();
        yield* read(from, to);
      };
    });
    const second = await open(log);
    await fill(first);
    staging.count();
    const erasing = eraseAsAdvised(first, rowOf('ada'), EMAIL);
    await staging.reached;
    await second.sync();
    await first.waitFor((await visit(second, 'grace')).offset);
    isLast = true;
    staging.release();
    await reading.reached;
    await eraseAsAdvised(second, rowOf('grace'), EMAIL);
    reading.release();
    expect((await erasing).offset).toBe(7);
    expect(await log.content()).not.toMatch(/(ada|grace)@example/);
  });

  it('corrects a projection that follows another process', async () => {
    const log = create();
    const [first, second] = [await open(log), await open(log)];
    await fill(first);
    await second.sync();
    const following = await second.project(byEmail);
    await eraseAsAdvised(first, rowOf('ada'), EMAIL);
    await second.sync();
    const emails = () => [...following.now().byEmail.scan()].map(({ email }) => email);
    await expect.poll(emails, { timeout: 5000 }).toEqual(['gone@example.org', 'grace@example.org']);
    await visit(first, 'grace');
    await following.waitFor(first.head);
    expect(errors).toEqual([]);
  });

  it('parks a delivery without the old text that its handler in another process has thrown', async () => {
    const log = create();
    const held = gate();
    const mails = effects({
      name: 'mails',
      events,
      retry: { times: 0 },
      on: { MailSent: ({ data }) => held.pass().then(() => Promise.reject(new Error(`no mailbox ${data.to}`))) },
    });
    const join = () => open(log, {}, undefined, { effects: [mails], environment: 'test' });
    const first = await join();
    await fill(first, ['ada']);
    await held.reached;
    const second = await join();
    await eraseAsAdvised(second, rowOf('ada'), EMAIL);
    await first.sync();
    held.release();
    await expect.poll(() => first.effects.parked().length, { timeout: 5000 }).toBe(1);
    expect(await log.content()).not.toContain('ada@example');
  });

  it('does not let a transaction that waits write back what another process has erased', async () => {
    const log = create();
    const [first, second] = [await open(log), await open(log)];
    await fill(first);
    await second.sync();
    const held = gate();
    const copying = second.transactAsync(async (tx) => {
      const row = tx.people.getOrThrow('ada-id');
      await held.pass();
      tx.people.put({ ...row, visits: 9 });
    });
    await held.reached;
    await eraseAsAdvised(first, rowOf('ada'), EMAIL);
    await second.sync();
    held.release();
    await copying.catch(() => undefined);
    expect([await log.content(), await memoryOf(second)].join()).not.toContain('ada@example');
  });
}

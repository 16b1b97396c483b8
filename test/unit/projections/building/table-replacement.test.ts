import { afterEach, describe, expect, it } from 'vitest';

import { createStore, openStore, readSnapshot, type LogPlan } from '../../../../src/entries/index.js';
import { base, debts, events, paid, totals } from '../../../support/stores/order-projections.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const errors: unknown[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const options = { tables: base, events, onError: (error: unknown) => void errors.push(error) };
const make = () => createStore({ ...options, projections: [totals(), debts(), paid()] });
const open = (log: LogPlan) => openStore({ ...options, log, projections: [paid()] });
type Opened = Awaited<ReturnType<typeof open>>;
const pay = (store: Opened) => store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
const cents = (store: Opened) => store.read(paid().read).cents;

const turns = async (count = 20) => {
  for (let n = 0; n < count; n++) await new Promise((resolve) => setImmediate(resolve));
};

/** A promise that resolves when `open` is called. */
function gate(): { readonly closed: Promise<void>; readonly open: () => void } {
  let resolveClosed = (): void => undefined;
  const closed = new Promise<void>((resolve) => (resolveClosed = resolve));
  return { closed, open: () => resolveClosed() };
}

/** A store with five payments, and its snapshot. */
async function openWithPayments(medium = new MemoryMedium(), log = medium.plan()) {
  const store = await open(log);
  for (let n = 0; n < 5; n++) await pay(store);
  return { medium, store, image: await readSnapshot(await store.snapshot().toBytes()) };
}

describe('concurrent rebuilds', () => {
  it('replace their own projections only', async () => {
    const store = make();
    for (let n = 1; n <= 200; n++)
      store.transact((tx) => {
        tx.orders.put({ id: `o${n}`, customer: `c${n % 3}`, cents: 1 });
        tx.emit('Paid', { customer: 'ada', cents: 1 });
      });
    const reports = await Promise.all([store.rebuild(paid(2)), store.rebuild(totals(2, 10))]);
    expect(reports.map(({ from, to }) => [from, to])).toEqual([
      [1, 2],
      [1, 2],
    ]);
    store.transact((tx) => {
      tx.orders.put({ id: 'o201', customer: 'c9', cents: 1 });
      tx.emit('Paid', { customer: 'ada', cents: 1 });
    });
    expect(store.read(paid().read).cents).toBe(402);
    expect(store.now().totals.get('c9')?.cents).toBe(10);
    store.check();
  });

  it('of one projection keep the version that finishes last', async () => {
    const store = make();
    for (let n = 1; n <= 10; n++) store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
    const reports = await Promise.all([store.rebuild(paid(2)), store.rebuild(paid(3))]);
    const [first, second] = reports;
    const { to } = first.offset > second.offset ? first : second;
    store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
    expect(store.read(paid().read).cents).toBe(11 * to);
  });
});

describe('a restore during a rebuild', () => {
  it('throws ProjectionStale if the projection is replaced while the snapshot loads', async () => {
    const medium = new MemoryMedium();
    const held = gate();
    let isHeld = false;
    const plan = medium.plan();
    const slow: LogPlan = {
      ...plan,
      async open() {
        const log = await plan.open();
        const save = log.shelf.save.bind(log.shelf);
        log.shelf.save = async (offset, chunks) => {
          if (isHeld) await held.closed;
          await save(offset, chunks);
        };
        return log;
      },
    };
    const { store, image } = await openWithPayments(medium, slow);
    isHeld = true;
    const saving = store.saveSnapshot();
    const restoring = store.restore(image);
    await turns();
    await store.rebuild(paid(2));
    held.open();
    await saving;
    await expect(restoring).rejects.toMatchObject({ code: 'ProjectionStale', projection: 'paid' });
    await pay(store);
    expect(cents(store)).toBe(12);
    await store.close();
  });

  it('aborts a replacement that is not in the log yet, and reverts its folds', async () => {
    const { medium, store, image } = await openWithPayments();
    const held = gate();
    medium.gate = held.closed;
    const pending = pay(store);
    const restoring = store.restore(image);
    await turns();
    const sums: number[] = [];
    store.live(paid().read).subscribe(({ cents: sum }) => {
      sums.push(sum);
      // A write in this callback goes to the present tables.
      if (sums.length === 3) void pay(store);
    });
    const rebuilding = store.rebuild(paid(2));
    const aborted = expect(rebuilding).rejects.toMatchObject({ code: 'Aborted' });
    await turns();
    held.open();
    await Promise.all([pending, restoring, aborted]);
    await turns();
    expect(sums).toEqual([5, 6, 5, 6]);
    await pay(store);
    expect(cents(store)).toBe(7);
    await store.close();
  });

  it('keeps a replacement that the log has, and aborts a later one', async () => {
    const { medium, store } = await openWithPayments();
    await store.rebuild(paid(2));
    const image = await readSnapshot(await store.snapshot().toBytes());
    const held = gate();
    medium.gate = held.closed;
    const restoring = store.restore(image);
    await turns();
    const aborted = expect(store.rebuild(paid(3))).rejects.toMatchObject({ code: 'Aborted' });
    await turns();
    held.open();
    await Promise.all([restoring, aborted]);
    await pay(store);
    expect(cents(store)).toBe(12);
    await store.close();
  });
});

describe('the accept option of rebuild', () => {
  it('receives the changes before they are made, and can reject them', async () => {
    const store = make();
    for (let n = 1; n <= 3; n++) store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
    const seen: unknown[] = [];
    const rejected = store.rebuild(paid(2), {
      accept(changes) {
        seen.push(...changes);
        return false;
      },
    });
    await expect(rejected).rejects.toMatchObject({ code: 'WaitAborted', projection: 'paid' });
    expect(seen).toMatchObject([{ table: 'paid', before: { value: { cents: 3 } }, after: { value: { cents: 6 } } }]);
    expect([store.head, store.read(paid().read).cents]).toEqual([3, 3]);
    store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
    expect(store.read(paid().read).cents).toBe(4);
    const { changes } = await store.rebuild(paid(2), { accept: ([change]) => change?.after?.value.cents === 8 });
    expect([changes.length, store.read(paid().read).cents]).toEqual([1, 8]);
    store.check();
  });

  it.each([
    ['a function that returns a promise', () => Promise.reject(new Error('late')), 'OptionInvalid'],
    ['a function that returns undefined', () => undefined, 'OptionInvalid'],
    ['a value that is not a function', true, 'OptionInvalid'],
  ])('cannot be %s', async (_, accept, code) => {
    const store = make();
    store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
    await expect(store.rebuild(paid(2), { accept: accept as never })).rejects.toMatchObject({ code });
    expect([store.head, store.read(paid().read).cents]).toEqual([1, 1]);
  });

  it('cannot write, and its errors are rethrown', async () => {
    const store = make();
    store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 }));
    const nested = store.rebuild(paid(2), {
      accept: () => store.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 1 })).offset > 0,
    });
    await expect(nested).rejects.toMatchObject({ code: 'NestedTransaction' });
    const thrown = store.rebuild(paid(2), {
      accept: () => {
        throw new Error('my error');
      },
    });
    await expect(thrown).rejects.toThrow('my error');
    expect([store.head, store.read(paid().read).cents]).toEqual([1, 1]);
  });
});

import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, type EffectOptions, type MemoirError } from '../../../../src/entries/index.js';
import { fakeMinutes } from '../../../support/async/fake-time.js';
import { events, gate, mailsTo, settle, tables, type Handler } from '../../../support/effects/mail-effects.js';

function mailing(handler: Handler, options: Partial<EffectOptions<typeof events>> = {}) {
  const errors: MemoirError[] = [];
  const onError = (error: unknown) => void errors.push(error as MemoirError);
  const store = createStore({ tables, events, onError, effects: [mailsTo(handler, { retry: {}, ...options })] });
  onTestFinished(() => store.close());
  const open = (count = 1, id = 't') =>
    store.transact((tx) => {
      for (let i = 0; i < count; i++) tx.emit('Opened', { id });
    });
  return { store, errors, open };
}

const cause = new Error('wrong key');
const refuse = () => Promise.reject(cause);

describe('an effect that fails', () => {
  it('is reported within two minutes, then at growing intervals, however many deliveries are due', async () => {
    const pass = fakeMinutes();
    const { store, errors, open } = mailing(refuse, { retry: { maxMs: 60_000 }, concurrency: 100 });
    open(100);
    await pass(2);
    expect(errors[0]).toMatchObject({ reason: 'EffectFailing', isWarning: true, effect: 'mails', cause });
    await pass(18);
    expect(errors).toHaveLength(5);
    expect(store.stats().effects[0]?.lastError).toEqual({ at: expect.any(Number), message: 'wrong key' });
  });

  it('is not reported for transient failures, or before `warnAfter` is reached', async () => {
    const pass = fakeMinutes();
    const passing = mailing((_, { attempt }) => attempt < 3 && refuse());
    const patient = mailing(refuse, { warnAfter: { attempts: Infinity, ms: Infinity } });
    for (let i = 0; i < 2; i++) {
      for (const { open } of [passing, patient]) open();
      await pass(6);
    }
    for (const { store } of [passing, patient]) store.close();
    await pass(0.1);
    expect([...passing.errors, ...patient.errors]).toEqual([]);
  });

  it('is reported if its failures are so slow that no delivery gets a second attempt', async () => {
    const pass = fakeMinutes();
    const slowly = () => new Promise((resolve) => setTimeout(resolve, 60_000)).then(refuse);
    const { errors, open } = mailing(slowly, { concurrency: 1 });
    open(20);
    await pass(6.5);
    expect(errors).toMatchObject([{ message: expect.stringContaining('has had no success for') }]);
  });

  it.each([
    [1, 0],
    [6, 1],
  ])('is reported at closing only if the event is old: %d minutes', async (minutes, count) => {
    const pass = fakeMinutes();
    const { store, errors, open } = mailing(refuse, { retry: { firstMs: 3_600_000 } });
    open();
    await pass(minutes);
    expect(errors).toEqual([]);
    store.close();
    await pass(0.1);
    expect(errors).toHaveLength(count);
  });

  it.each(['before', 'during'])('has no erased value in lastError if it failed %s the erasure', async (when) => {
    const [id, failing] = ['ada@example.org', gate()];
    const fail: Handler = () => failing.passed.then(() => Promise.reject(new Error(`no ${id}`)));
    const { store, open } = mailing(fail, { retry: { firstMs: 1e6 } });
    store.transact((tx) => tx.tickets.insert({ id }));
    open();
    if (when === 'before') failing.open();
    await settle();
    await store.erase({ table: 'tickets', key: id });
    failing.open();
    await settle();
    expect(store.stats().effects[0]?.lastError?.message).toMatch(/^(no )?erased$/);
  });
});

describe('a handler that hangs', () => {
  it('is reported after `warnAfter.ms`, until it ends', async () => {
    const pass = fakeMinutes();
    const hanging = gate();
    const { errors, open } = mailing((id) => id === 'slow' && hanging.passed, { warnAfter: { ms: 120_000 } });
    open();
    await pass(1);
    open(3, 'slow');
    await pass(1.5);
    expect(errors).toEqual([]);
    await pass(3);
    hanging.open();
    await pass(5);
    expect(errors.map(({ reason }) => reason)).toEqual(['EffectHanging', 'EffectHanging']);
  });
});

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import {
  createStore,
  getTimer,
  listTimers,
  openStore,
  planRelease,
  retryTimer,
  schedule,
  table,
  type MemoirError,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { replay } from '../../../../src/entries/replay.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { holdBuild, orders as sales, spent } from '../../../support/stores/online-rebuilds.js';
import { releaseFolder, type Work } from '../../../support/stores/releases.js';
import { cancel, command, Order, orders, place, tables, timesIn } from '../../../support/stores/timed-orders.js';
import { eraseAsAdvised, refusedPlaces } from '../../../support/stores/erase-as-advised.js';

function manual() {
  const clock = { now: 1000 };
  const errors: MemoirError[] = [];
  const onError = (error: unknown) => void errors.push(error as MemoirError);
  return { clock, errors, options: { clock: () => clock.now, timers: 'manual', onError } as const };
}

function withTimers(ids: readonly string[], when: object = {}) {
  const test = manual();
  const store = createStore({ ...orders, ...test.options });
  store.transact((tx) => {
    for (const id of ids) schedule(tx, cancel, { id }, { at: 100, key: id, ...when });
  });
  return { ...test, store };
}

const inMedium = (medium: BlockMedium, writers: 'one' | 'many') =>
  ({ log: sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers }), retain: 'all' }) as const;

describe('a timer with a command', () => {
  it('runs it in the batch that removes the timer, in a store without events', async () => {
    const { store } = withTimers(['a'], { meta: { by: 'ada' } });
    expect(getTimer(store.now(), 'a')).toMatchObject({ type: 'cancel', command: 'cancel', input: { id: 'a' } });
    expect(await store.fireTimers()).toEqual({ fired: 1, parked: 0 });
    expect([store.head, timesIn(store.now()), listTimers(store.now())]).toEqual([2, { a: 1 }, []]);
    expect(store.batch(2).meta).toEqual({ by: 'ada', timer: { at: 100, command: 'cancel', key: 'a' } });
  });

  it('fires by itself, also if transactAsync has set it', async () => {
    using store = createStore(orders);
    await store.transactAsync((tx) => Promise.resolve(schedule(tx, cancel, { id: 'a' }, { at: 0 })));
    await expect.poll(() => timesIn(store.now())).toEqual({ a: 1 });
  });

  it('completes the firing after a Rejection, and logs its code', async () => {
    const { store, errors } = withTimers(['rejected'], { repeat: 5000 });
    expect(await store.fireTimers()).toEqual({ fired: 1, parked: 0 });
    expect([timesIn(store.now()), getTimer(store.now(), 'rejected')?.at, errors]).toEqual([{}, 5100, []]);
    expect(store.batch(2).meta).toMatchObject({ outcome: 'rejected', code: 'Shipped', timer: { key: 'rejected' } });
  });

  it.each(['failing', 'missing'])('is parked after another error, and blocks no other: %s', async (id) => {
    const { store, errors } = withTimers([id, 'b']);
    expect(await store.fireTimers()).toEqual({ fired: 1, parked: 1 });
    expect([timesIn(store.now()), errors]).toMatchObject([{ b: 1 }, [{ reason: 'TimerParked', key: [id] }]]);
    store.transact((tx) => retryTimer(tx, id));
    expect(await store.fireTimers()).toEqual({ fired: 0, parked: 1 });
  });

  it('can set itself again for a past time, without starving other timers', async () => {
    const { store, clock } = withTimers(['again', 'b']);
    expect(await store.fireTimers()).toEqual({ fired: 2, parked: 0 });
    clock.now++;
    await store.fireTimers();
    expect([timesIn(store.now()), getTimer(store.now(), 'again')?.at]).toEqual([{ again: 2, b: 1 }, 1002]);
  });

  it('gets a user, new ids and an unchanged input for each firing', async () => {
    const { options, clock } = manual();
    const seen: string[] = [];
    const job = command.forUser()(z.array(z.string()), (_, list, { user, newId }) => {
      seen.push(`${user.id} ${list.pop()} ${newId()}`);
    });
    const store = createStore({ tables, commands: { job }, ...options });
    store.transact((tx) => schedule(tx, job, ['x'], { at: 0, repeat: 1000 }));
    for (const now of [1000, 2000]) await ((clock.now = now), store.fireTimers());
    expect(seen).toEqual(Array.from({ length: 2 }, () => expect.stringMatching(/^memoir.node x /)));
    expect(seen[0]).not.toBe(seen[1]);
  });

  it('warns of an impure handler, unless it is impure on purpose', async () => {
    const { options, errors } = manual();
    const draw = (more: object) => command(z.null(), () => Math.random(), more);
    const commands = { impure: draw({}), declared: draw({ deterministic: false }) };
    const store = createStore({ tables, commands, ...options });
    store.transact((tx) => Object.values(commands).forEach((one) => schedule(tx, one, null, { at: 0 })));
    expect(await store.fireTimers()).toEqual({ fired: 2, parked: 0 });
    await expect.poll(() => errors).toMatchObject([{ reason: 'ImpureCommand', path: 'commands.impure' }]);
  });

  it('names the command and z.null() if the input is undefined, as a run does', async () => {
    const sweep = command(z.void(), () => {});
    const lenient = command(z.string().default('all'), (_, what) => what);
    const store = createStore({ tables, commands: { sweep, lenient }, timers: 'manual' });
    const message = /command sweep is undefined.*z\.null\(\)/;
    expect(() => store.transact((tx) => schedule(tx, sweep, undefined, { at: 0 }))).toThrow(message);
    await expect(store.run('sweep', undefined)).rejects.toThrow(message);
    expect(() => createFsm({ tables, commands: { sweep } }).encode('sweep', undefined)).toThrow(message);
    expect(await store.run('lenient', undefined)).toMatchObject({ value: 'all' });
  });

  it('is parked if its handler is asynchronous', async () => {
    const { options, errors } = manual();
    const job = command(z.null(), (() => Promise.resolve()) as never);
    const store = createStore({ tables, commands: { job }, ...options });
    store.transact((tx) => schedule(tx, job, null, { at: 0 }));
    await store.fireTimers();
    expect(errors).toMatchObject([{ cause: { code: 'AsyncBody' } }]);
  });

  it('is refused with an unknown command, an invalid input, a stream or a secret', () => {
    const login = command(z.object({ password: z.string().optional() }), () => {}, { omit: ['password'] });
    const store = createStore({ tables, commands: { cancel, login }, timers: 'manual' });
    const refusal = (...args: [unknown, unknown, object?]) =>
      expect(() =>
        store.transact((tx) => schedule(tx, args[0] as typeof cancel, args[1] as never, { at: 0, ...args[2] })),
      );
    refusal(place, { id: 'a', at: 0 }).toThrow('not among the `commands`');
    refusal('cancel', { id: 'a' }).toThrow('pass the command itself');
    refusal(cancel, { id: 1 }).toThrow(expect.objectContaining({ code: 'RowInvalid' }));
    refusal(cancel, { id: 'a' }, { stream: 's' }).toThrow('has no `stream`');
    refusal(cancel, { id: 'a'.repeat(2 ** 17) }).toThrow('the timer for "cancel" has about');
    refusal(login, { password: 'secret' }).toThrow('`omit`');
    refusal(login, {}).not.toThrow();
  });
});

describe.each(['store', 'machine'])('a timer in a %s', (kind) => {
  /** Schedules `job` through a command, and fires it once. */
  async function fired(job: typeof cancel) {
    const set = command(z.null(), (tx) => schedule(tx, job, { id: 'a' }, { at: 10 }));
    const options = { tables, commands: { job, set } };
    if (kind === 'store') {
      const store = createStore({ ...options, ...manual().options });
      await store.run('set', null);
      await store.fireTimers();
      return store.now();
    }
    const machine = createFsm(options);
    machine.apply({ index: 1, term: 1, data: machine.encode('set', null, { at: 1 }) });
    machine.apply({ index: 2, term: 1, data: machine.timerEntries({ at: 30 })[0]! });
    return machine.store.now();
  }

  it('does not ask `allow`', async () => {
    const job = command.forUser()(Order, cancel.handler, { allow: () => false });
    expect(timesIn(await fired(job))).toEqual({ a: 1 });
  });
});

describe('on a shared log', () => {
  it('runs once if two writers fire it', async () => {
    const medium = new BlockMedium();
    const open = () => openStore({ ...orders, ...manual().options, ...inMedium(medium, 'many') });
    await using one = await open();
    await using other = await open();
    await one.transact((tx) => ['a', 'rejected', 'b'].forEach((id) => schedule(tx, cancel, { id }, { at: 0 })));
    const counts = await Promise.all([one.fireTimers(), other.fireTimers()]);
    await one.sync();
    expect([counts[0].fired + counts[1].fired, timesIn(one.now())]).toEqual([3, { a: 1, b: 1 }]);
  });

  it.each(['throw', 'reject', 'guess'])('loads old events, if the handler would %s without them', async (reaction) => {
    const events = { Said: z.object({}) };
    const count = commandOn(tables, events)(z.string(), (tx, id) => {
      try {
        tx.cancelled.put({ id, times: [...tx.stream(id).read()].length });
      } catch (error) {
        if (reaction === 'throw') throw error;
        if (reaction === 'reject') throw new Rejection('Unreadable', 'it cannot be read');
      }
    });
    const options = { tables, events, commands: { count }, keep: { batches: 2 }, ...manual().options };
    await using store = await openStore({ ...options, ...inMedium(new BlockMedium(), 'one') });
    for (const stream of 'aabbbccccc') await store.transact((tx) => void tx.emit('Said', {}, { stream }));
    await store.transact((tx) => ['a', 'b'].forEach((id) => schedule(tx, count, id, { at: 0 })));
    expect([await store.fireTimers(), timesIn(store.now())]).toEqual([
      { fired: 2, parked: 0 },
      { a: 2, b: 3 },
    ]);
  });
});

it.each(['throws', 'catches', 'wraps'])(
  'waits quietly for a rebuild, if the handler %s its error',
  async (reaction) => {
    const { log } = releaseFolder();
    const onError = vi.fn();
    const ran = vi.fn((tx: unknown) => {
      try {
        return (tx as { spent: { size: number } }).spent.size;
      } catch (error) {
        if (reaction === 'catches') return 0;
        throw reaction === 'wraps' ? new Rejection('Unreadable', 'it cannot be read') : error;
      }
    });
    const look = commandOn({ orders: sales })(z.null(), ran);
    const options = { tables: { orders: sales }, commands: { look }, log, retain: 'all' } as const;
    const old = await openStore({ ...options, projections: [spent(1)] });
    for (let id = 1; id <= 100; id++) await old.transact((tx) => tx.orders.insert({ id, buyer: `b${id}`, cents: 1 }));
    await old.close();
    const { onFold, reached, release } = holdBuild();
    const store = await openStore({ ...options, projections: [spent(2, { onFold })], rebuild: 'online', onError });
    onTestFinished(() => store.close());
    await reached;
    await store.transact((tx) => schedule(tx, look, null, { at: 0 }));
    await expect.poll(() => ran).toHaveBeenCalled();
    await expect(store.fireTimers()).rejects.toMatchObject({ code: 'ProjectionStale' });
    release();
    await expect.poll(() => listTimers(store.now()), { timeout: 10_000 }).toEqual([]);
    expect(ran).toHaveLastReturnedWith(100);
    expect(onError).not.toHaveBeenCalled();
  },
);

describe('a new release', () => {
  const base = { tables, ...manual().options };
  const first = { ...base, ...orders };
  const set: Work = (store) => store.transact((tx) => schedule(tx as never, cancel, { id: 'a' }, { at: 0, key: 'k' }));
  const fire: Work = (store) => store.fireTimers();
  const times: Work = (store) => timesIn(store.now());
  const keyed = (options: object) =>
    command(z.object({ key: z.string() }), (tx, { key }) => void tx.cancelled.put({ id: key, times: 2 }), options);
  const upcast = (to: (old: { id: string }) => object) => keyed({ version: 2, upcasts: { 1: { codec: Order, to } } });

  it('upcasts the input, and runs its own handler', async () => {
    const { run } = releaseFolder();
    await run(first, set);
    expect(await run({ ...base, commands: { cancel: upcast(({ id }) => ({ key: id })) } }, fire, times)).toEqual({
      a: 2,
    });
  });

  it('says how to remove a field from the input, and accepts both ways', async () => {
    const taking = (input: z.ZodType<object>, options = {}) => {
      const handled = command(input, (tx) => void tx.cancelled.put({ id: 'all', times: 1 }), options);
      return { ...base, commands: { cancel: handled } };
    };
    const versioned = taking(z.object({}), { version: 2, upcasts: { 1: { codec: Order, to: () => ({}) } } });
    for (const next of [taking(Order.partial()), versioned]) {
      const { run } = releaseFolder();
      await run(first, set);
      await expect(run(taking(z.object({})))).rejects.toThrow(/raise its `version`.*`upcasts`: \{ 1: .*optional/);
      expect(await run(next, fire, times)).toEqual({ all: 1 });
    }
  });

  it.each(['a', 'rejected'])('can remove the old name of a repeating command that has fired: %s', async (id) => {
    const { run } = releaseFolder();
    await run(first, (store) => store.transact((tx) => schedule(tx as never, cancel, { id }, { at: 0, repeat: 5000 })));
    await run({ ...base, commands: { abort: cancel, cancel } }, fire);
    const timers = await run({ ...base, commands: { abort: cancel } }, (store) => listTimers(store.now()));
    expect(timers).toMatchObject([{ command: 'abort', input: { id }, at: 5000 }]);
  });

  it.each([
    ['lacks the command', { place }],
    ['has no commands', {}],
    ['has another input', { cancel: keyed({}) }],
    ['has an upcast that fails', { cancel: upcast(() => ({})) }],
  ])('is refused if it %s, until it drops the timers', async (_, commands) => {
    const { run, log } = releaseFolder();
    await run(first, set);
    const refusal = { reason: 'WorkStranded', message: expect.stringContaining('drop: ["timers:cancel"]') };
    await expect(run({ ...base, commands })).rejects.toMatchObject(refusal);
    expect((await planRelease({ ...base, commands, log })).problems).toEqual([refusal.message]);
    await run({ ...base, commands, drop: ['timers:cancel'] });
    expect(await run(first, fire, times)).toEqual({});
  });

  it.each([{ place }, {}])('runs a timer that a rollback has left', async (commands) => {
    const { run } = releaseFolder();
    await run({ ...base, commands }, (store) => store.transact((tx) => tx['cancelled']!.put({ id: 'b', times: 0 })));
    await run(first, set);
    expect(await run({ ...base, commands }, fire, times)).toEqual({ b: 0 });
    expect(await run(first, fire, times)).toEqual({ a: 1, b: 0 });
  });
});

describe('an erasure', () => {
  const people = { people: table(z.object({ id: z.string(), email: z.string() }), { primaryKey: 'id' }) };
  const Mail = z.object({ person: z.string(), email: z.string(), age: z.number().optional() });

  function mailing(options: object, input: z.infer<typeof Mail>) {
    const sent: unknown[] = [];
    const mail = commandOn(people)(Mail, (_, given) => void sent.push(given), options);
    const store = createStore({ tables: people, commands: { mail }, ...manual().options });
    store.transact((tx) => tx.people.insert({ id: 'p1', email: 'ada@example.com' }));
    store.transact((tx) => schedule(tx, mail, input, { at: 0, key: `people-${input.email}` }));
    return { store, sent };
  }
  const personal = (more: object) => ({ personal: { table: 'people', key: 'person', ...more } });

  it.each([
    [
      'by its declaration',
      personal({ fields: { email: 'erased', age: undefined } }),
      { email: 'old@home.org', age: 36 },
    ],
    ['by `eraseIn`', {}, { email: 'ada@example.com' }],
    [
      'by `eraseIn`, if the declaration names the caller',
      personal({ key: (_: unknown, user: { id: string }) => user.id, fields: { email: '-' } }),
      { email: 'ada@example.com' },
    ],
  ])('changes the input and the key of a timer %s', async (_, options, input) => {
    const { store, sent } = mailing(options, { person: 'p1', ...input });
    const eraseIn = input.email === 'ada@example.com' ? [{ by: 'person', place: 'command:mail' }] : [];
    await eraseAsAdvised(store, { table: 'people', key: 'p1' }, { eraseIn });
    expect(listTimers(store.now())).toMatchObject([{ key: expect.stringMatching(/^erased:/) }]);
    await store.fireTimers();
    expect(sent).toEqual([{ person: expect.any(String), email: 'erased' }]);
    expect(JSON.stringify(Array.from({ length: store.head }, (__, i) => store.batch(i + 1)))).not.toContain(
      input.email,
    );
  });

  it('is refused if an undeclared input has a value that no search finds', async () => {
    const { store } = mailing({}, { person: 'p1', email: 'ada@example.com', age: 36 });
    const erasing = store.erase(
      { table: 'people', key: 'p1' },
      { eraseIn: [{ place: 'command:mail', by: 'person' }, 'all:ids'] },
    );
    expect(await refusedPlaces(erasing)).toEqual({ 'command:mail': 'keep' });
  });

  it('cannot make an input invalid', () => {
    expect(() => mailing(personal({ fields: { email: undefined } }), { person: 'p1', email: 'a' })).toThrow(
      'commands.mail.personal.fields',
    );
  });
});

describe('a fork', () => {
  it('is not merged after a replay has copied the writes of a timer', async () => {
    const store = createStore({ ...orders, ...manual().options, record: true });
    for (const id of ['a', 'rejected']) await store.run('place', { id, at: 0 });
    await store.fireTimers();
    using fork = await store.fork({ at: 0 });
    expect(await replay(store, { onto: fork, commands: orders.commands })).toMatchObject({
      warnings: [{ kind: 'skipped', offset: 3, command: 'cancel' }],
      skipped: [{ reason: 'NotRun', message: 'cancel in 2 batches: a timer has run it' }],
    });
    await expect(store.merge(fork, { timers: false })).rejects.toThrow('a timer has run it');
  });

  it('merges the timers that it has set', async () => {
    const { store } = withTimers([]);
    using fork = await store.fork({});
    fork.transact((tx) => schedule(tx, cancel, { id: 'a' }, { at: 0 }));
    await store.merge(fork, { timers: true });
    await store.fireTimers();
    expect(timesIn(store.now())).toEqual({ a: 1 });
  });

  it('runs commands when it looks ahead, and then cannot be merged', async () => {
    const { store } = withTimers(['a'], { at: 5000, repeat: 1000 });
    using fork = await store.fork({});
    await fork.advanceTo(7000);
    expect([timesIn(fork.now()), timesIn(store.now())]).toEqual([{ a: 3 }, {}]);
    await expect(store.merge(fork, { timers: false })).rejects.toThrow('has run the command of a timer');
  });
});

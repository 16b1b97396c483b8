import * as t from 'io-ts';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';

import { effects, event, openStore, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog, type SharedLogPlan } from '../../../../src/entries/log-shared.js';
import { platform } from '../../../../src/platform/platform.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const Ticket = t.strict({ id: t.string });
const tables = { tickets: table(Ticket, { primaryKey: 'id' }) };
const events = { Opened: Ticket, Closed: Ticket, Merged: Ticket };
type Type = keyof typeof events;

const errors: unknown[] = [];
const calls: string[] = [];
afterEach(() => {
  calls.length = 0;
  expect(errors.splice(0)).toEqual([]);
});

/** The options of a release that has handlers for some of its event types. */
function release(name: string, handled: readonly string[], types: object = { Opened: Ticket, Closed: Ticket }) {
  const handle = ({ data }: { readonly data: { readonly id: string } }) => void calls.push(`${name} ${data.id}`);
  const on = Object.fromEntries(handled.map((type) => [type, handle]));
  const own = types as typeof events;
  const mails = handled.length === 0 ? [] : [effects({ name: 'mails', events: own, on })];
  return { tables, events: own, effects: mails, onError: (error: unknown) => void errors.push(error) };
}

type Release = ReturnType<typeof release>;

const plain = release('plain', []);
const older = release('older', ['Opened']);
const newer = release('newer', ['Opened', 'Closed', 'Merged'], events);

function newFolder() {
  return fileLog({ dir: testFolder() });
}

function newSharedLog(writers: 'one' | 'many') {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers, takeoverMs: 120 });
}

async function open(log: object, options: Release, further = {}) {
  const store = await openStore({
    ...options,
    log: log as SharedLogPlan,
    retain: 'all',
    environment: 'test',
    ...further,
  });
  onTestFinished(() => store.close());
  return store;
}

type Store = Awaited<ReturnType<typeof open>>;

/** The first letter of the id is the stream. */
const emit = (store: Store, type: Type, id: string) =>
  store.transact((tx) => tx.emit(type, { id }, { stream: id[0]! }));

/** Runs a release until it has nothing more to deliver. */
async function run(log: object, options: Release, work?: (store: Store) => Promise<unknown>, further = {}) {
  const store = await open(log, options, further);
  await work?.(store);
  if (options.effects.length > 0) await store.effects.idle();
  await store.close();
}

/** A log that both releases have run on. */
async function upgraded<L extends object>(log: L, first: Release, second = newer): Promise<L> {
  await run(log, first, (store) => store.transact((tx) => tx.tickets.insert({ id: 'first' })));
  await run(log, second);
  return log;
}

/** Leaves deliveries of the newer release due, as a receiver that is down does. */
async function leaveDue(log: object, emitted: readonly (readonly [Type, string])[]) {
  const fail = () => Promise.reject(new Error('down'));
  const on = { Opened: fail, Closed: fail, Merged: fail };
  const store = await open(log, { ...newer, effects: [effects({ name: 'mails', events, on })] });
  for (const [type, id] of emitted) await emit(store, type, id);
  await store.close();
}

describe.each([
  ['a folder', newFolder],
  ['a shared log', () => newSharedLog('many')],
])('after a rollback to an older release on %s', (_, newLog) => {
  it.each(['Closed', 'Merged'] as const)('events that need the newer release stay due, in order: %s', async (type) => {
    const log = await upgraded(newLog(), older);
    await leaveDue(log, [
      [type, 'a1'],
      ['Opened', 'a2'],
      ['Opened', 'b1'],
    ]);
    await run(log, older, async (store) => {
      await store.effects.idle();
      expect(store.stats().effects).toMatchObject([{ due: 2, parked: 0 }]);
    });
    await run(log, newer);
    expect(calls).toEqual(['older b1', 'newer a1', 'newer a2']);
  });

  it('a later release that removes a handler parks the due deliveries of that handler', async () => {
    const log = newLog();
    await leaveDue(log, [['Closed', 'a1']]);
    await run(log, release('later', ['Opened', 'Merged'], events));
    expect(errors.splice(0)).toMatchObject([{ reason: 'EffectFailed' }]);
  });

  it.each([
    ['without effects', plain, ['newer a1', 'newer a2', 'newer a3']],
    ['with other handlers', older, ['older a1', 'newer a2', 'newer a3']],
  ])('the events of a release %s are delivered once, also after a snapshot', async (_name, first, expected) => {
    const log = await upgraded(newLog(), first);
    await run(log, first, async (store) => {
      await emit(store, 'Opened', 'a1');
      await emit(store, 'Closed', 'a2');
      await store.saveSnapshot();
    });
    await run(log, newer, (store) => emit(store, 'Closed', 'a3'), { keep: { batches: 1 } });
    await run(log, newer);
    expect(calls).toEqual(expected);
  });

  it('many missed events come before later ones of their stream', async () => {
    const log = await upgraded(newLog(), plain);
    const ids = Array.from({ length: 300 }, (_id, i) => `a${i}`);
    await run(log, plain, (store) => Promise.all(ids.map((id) => emit(store, 'Closed', id))));
    await run(log, newer, (store) => emit(store, 'Opened', 'a-last'), { batchChangesMax: 100 });
    expect(calls).toEqual([...ids, 'a-last'].map((id) => `newer ${id}`));
  });

  it('a missed event is delivered under the new name of its type', async () => {
    const renamed = release('renamed', ['Solved'], { Opened: Ticket, Solved: event(Ticket, { aliases: ['Closed'] }) });
    const log = await upgraded(newLog(), plain, renamed);
    await run(log, plain, (store) => emit(store, 'Closed', 'a1'));
    await run(log, renamed);
    expect(calls).toEqual(['renamed a1']);
  });

  it('a missed event is delivered by a release that has left the alias of its type out', async () => {
    const renamed = release('renamed', [], { Opened: Ticket, Solved: event(Ticket, { aliases: ['Closed'] }) });
    const later = release('later', ['Solved'], { Opened: Ticket, Solved: Ticket });
    const log = await upgraded(newLog(), plain, renamed);
    await run(log, later);
    await run(log, plain, (store) => emit(store, 'Closed', 'a1'));
    await run(log, later);
    expect(calls).toEqual(['later a1']);
  });

  it('a missed event is not confused with a renamed event type whose old name it reuses', async () => {
    const renamed = release('renamed', [], { Solved: event(Ticket, { aliases: ['Closed'] }) });
    const types = { Solved: Ticket, Closed: Ticket };
    const [reused, later] = [release('reused', ['Solved'], types), release('later', ['Solved', 'Closed'], types)];
    const log = await upgraded(newLog(), plain, renamed);
    await run(log, reused);
    await run(log, later);
    await run(log, reused, (store) =>
      store.transact((tx) => [tx.emit('Solved' as Type, { id: 'a1' }), tx.emit('Closed', { id: 'b1' })]),
    );
    await run(log, later);
    expect(calls).toEqual(['reused a1', 'later b1']);
  });

  it('an intermediate release delivers the missed events that it handles, and leaves the rest due', async () => {
    const log = await upgraded(newLog(), plain, older);
    await run(log, newer);
    await run(log, plain, (store) => Promise.all([emit(store, 'Closed', 'a1'), emit(store, 'Opened', 'b1')]));
    await run(log, older);
    await run(log, newer);
    expect(calls).toEqual(['older b1', 'newer a1']);
  });
});

it('reports missed events that retention has removed, and delivers the others', async () => {
  const log = await upgraded(newSharedLog('one'), plain);
  const limited = { keep: { batches: 4 }, retain: { batches: 4 } };
  const fill = async (store: Store) => {
    for (let i = 0; i < 20; i++) {
      await emit(store, 'Closed', `a${i}`);
      await store.saveSnapshot();
    }
  };
  await run(log, plain, fill, limited);
  await run(log, newer, undefined, limited);
  await expect.poll(() => errors.length).toBe(1);
  expect(errors.splice(0)).toMatchObject([{ code: 'OffsetCompacted', requested: 2 }]);
  expect([calls.at(-1), calls.includes('newer a0')]).toEqual(['newer a19', false]);
});

describe('while two releases write to a log', () => {
  it('the older one hands an effect over if it lacks a handler', async () => {
    const log = newSharedLog('many');
    const first = await open(log, older);
    await emit(first, 'Opened', 'a1');
    await first.effects.idle();
    const second = await open(log, newer);
    await emit(second, 'Merged', 'a2');
    await emit(first, 'Closed', 'a3');
    await expect.poll(() => calls).toEqual(['older a1', 'newer a2', 'newer a3']);
  });

  it('the older one keeps an effect if no newer one takes it', async () => {
    const log = await upgraded(newSharedLog('many'), older);
    await leaveDue(log, [['Merged', 'a1']]);
    const store = await open(log, older);
    await emit(store, 'Opened', 'b1');
    await store.effects.idle();
    const { head } = store;
    await platform.wait(400);
    expect([calls, store.head]).toEqual([['older b1'], head]);
  });

  it('the newer processes deliver each event of both once, in order', async () => {
    const log = newSharedLog('many');
    const first = await open(log, plain);
    await first.transact((tx) => tx.tickets.insert({ id: 'first' }));
    const stores = [first, await open(log, newer), await open(log, newer)];
    const ids = Array.from({ length: 30 }, (_, i) => `a${i}`);
    for (const [i, id] of ids.entries()) await emit(stores[i % 3]!, 'Closed', id);
    await expect.poll(() => calls).toEqual(ids.map((id) => `newer ${id}`));
  });
});

it('a reader of the newer release delivers what the writer has missed when it takes over', async () => {
  const log = await upgraded(newSharedLog('one'), plain);
  const writer = await open(log, plain);
  await open(log, newer);
  await emit(writer, 'Closed', 'a1');
  await writer.close();
  await expect.poll(() => calls).toEqual(['newer a1']);
});

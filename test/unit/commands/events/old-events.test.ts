import { setTimeout as sleep } from 'node:timers/promises';

import { either as E } from 'fp-ts';
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { eitherDecider, transactTask, tryDecideOn } from '../../../../src/entries/fp.js';
import { decideOn, decider, event, MemoirError, openStore, table, upgrade } from '../../../../src/entries/index.js';
import { listTimers, schedule } from '../../../../src/entries/index.js';
import type { LogPlan, Transaction } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const tables = { people: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const Said = event(t.strict({ by: t.string, text: t.string }), {
  personal: { table: 'people', key: 'by', fields: { text: '-' } },
});
const events = { Said };
type Tx = Transaction<typeof tables, typeof events>;

const say = (tx: Tx, stream: string, text: string) => void tx.emit('Said', { by: 'ada', text }, { stream });
const textOf = (tx: Tx, stream: string) => Array.from(tx.stream(stream).read(), ({ data }) => data.text).join('');
const rules = {
  initialState: () => '',
  evolve: (all: string, { data }: { type: 'Said'; data: { by: string; text: string } }) => all + data.text,
  decide: (text: string) => ({ type: 'Said' as const, data: { by: 'ada', text } }),
};
const diary = decider(rules);
const append = (stream: string, text: string) => (tx: Tx) => decideOn(tx, stream, diary, text).state;

const command = commandOn(tables, events);
const commands = {
  append: command(t.string, (tx, text) => append('a', text)(tx)),
  guess: command(t.string, (tx, stream) => {
    try {
      return textOf(tx, stream);
    } catch {
      throw new Rejection('Unreadable', 'the stream cannot be read');
    }
  }),
};
const definitions = { tables, events, commands, keep: { batches: 2 }, retain: 'all', personalMeta: [] } as const;

type Kind = 'one writer' | 'many writers' | 'a ByteLog';

/** Makes plans for one log. Each calls `beforeRead` before it reads old batches. */
function logsOf(kind: Kind, beforeRead: () => unknown): () => LogPlan {
  if (kind === 'a ByteLog') {
    const plan = new MemoryMedium().plan();
    const open: LogPlan['open'] = async (...given) => {
      const log = await plan.open(...given);
      const read = log.read.bind(log);
      log.read = async function* (...range) {
        await beforeRead();
        yield* read(...range);
      };
      return log;
    };
    return () => ({ ...plan, open });
  }
  const medium = new BlockMedium();
  return () => {
    const blocks = medium.openErasable();
    const read = blocks.read.bind(blocks);
    blocks.read = async function* (from, to) {
      // Appends and `sync` read the newest blocks.
      if (from < medium.last - 1) await beforeRead();
      yield* read(from, to);
    };
    const writers = kind === 'many writers' ? 'many' : 'one';
    return sharedLog(() => Promise.resolve(blocks), { name: 'test', writers });
  };
}

/** A store whose streams `a` and `b` have left the memory. */
async function opened(kind: Kind) {
  let interruption: (() => unknown) | undefined;
  const nextLog = logsOf(kind, () => {
    const interrupt = interruption;
    interruption = undefined;
    return interrupt?.();
  });
  const store = await openStore({ ...definitions, log: nextLog() });
  onTestFinished(() => store.close());
  await store.transact((tx) => tx.people.insert({ id: 'ada' }));
  for (const text of '12') for (const stream of 'ab') await store.transact((tx) => say(tx, stream, text));
  for (const text of 'vwxyz') await store.transact((tx) => say(tx, 'other', text));
  const duringLoad = (work: () => unknown) => void (interruption = work);
  return { store, nextLog, duringLoad };
}

describe.each<Kind>(['one writer', 'many writers', 'a ByteLog'])('a body that reads old events, with %s', (kind) => {
  it('is rolled back, and runs again for each stream', async () => {
    const { store } = await opened(kind);
    const body = vi.fn((tx: Tx) => {
      tx.people.insert({ id: 'bob' });
      return [append('a', '3')(tx), textOf(tx, 'b'), tx.stream('b').floor, tx.nextId('n')];
    });
    const batch = await store.transact(body);
    expect(batch).toMatchObject({ result: ['123', '12', 1, 1], events: [{ position: 3 }] });
    expect(body).toHaveBeenCalledTimes(3);
    expect(store.stats().writes.refused).toEqual({});
  });

  it('runs once if its events are in memory', async () => {
    const { store } = await opened(kind);
    const body = vi.fn((tx: Tx) => [...tx.stream('other').read({ from: 5 })].length + append('new', '1')(tx));
    expect((await store.transact(body)).result).toBe('11');
    expect(body).toHaveBeenCalledTimes(1);
  });

  it('runs again whatever it does with the error', async () => {
    const { store } = await opened(kind);
    const caught = (onError: () => string) => (tx: Tx) => {
      try {
        return textOf(tx, 'a');
      } catch {
        return onError();
      }
    };
    expect((await store.transact(caught(() => 'guessed'))).result).toBe('12');
    expect((await store.transact(caught(() => expect.unreachable()))).result).toBe('12');
    const left = await transactTask(store, (tx) => E.tryCatch(() => textOf(tx, 'a'), String))();
    expect(left).toMatchObject({ right: { result: '12' } });
    const either = eitherDecider({ ...rules, decide: (text: string) => E.right(rules.decide(text)) });
    const decided = await transactTask(store, (tx) => tryDecideOn(tx, 'b', either, '3'))();
    expect(decided).toMatchObject({ right: { result: { state: '123' } } });
    expect((await store.run('guess', 'a')).value).toBe('12');
  });

  it('is refused if it is asynchronous', async () => {
    const { store } = await opened(kind);
    const body = async (tx: Tx) => textOf(tx, 'a') + (await Promise.resolve(''));
    await expect(store.transact(body as never)).rejects.toMatchObject({ code: 'AsyncBody' });
  });

  it('is not overtaken by later writes, whose promises settle in order', async () => {
    const { store, duringLoad } = await opened(kind);
    const settled: number[] = [];
    const calls: Promise<unknown>[] = [];
    const call = (body: (tx: Tx) => unknown): void => {
      const place = calls.length;
      const outcome = store.transact(body).then(({ result }) => result, String);
      calls.push(outcome.finally(() => settled.push(place)));
    };
    const lateCall = Promise.withResolvers<void>();
    duringLoad(() => sleep(5).then(() => lateCall.resolve(call(append('a', '6')))));
    call((tx) => say(tx, 'a', '3'));
    call(append('a', '4'));
    call(() => 'empty');
    call(append('b', '3'));
    call(() => {
      throw new Error('refused');
    });
    call((tx) => say(tx, 'a', '5'));
    await lateCall.promise;
    expect(await Promise.all(calls)).toEqual([
      undefined,
      '1234',
      'empty',
      '123',
      'Error: refused',
      undefined,
      '123456',
    ]);
    expect(settled).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });

  it('is not overtaken by `run`, `undo`, `transactAsync` or `fireTimers`', async () => {
    const { store, duringLoad } = await opened(kind);
    const earlier = await store.transact((tx) => tx.people.insert({ id: 'bob' }));
    duringLoad(() => sleep(10));
    const [first, second, undone, read, timers] = await Promise.all([
      store.transact((tx) => {
        tx.people.insert({ id: 'eve' });
        schedule(tx, 'Said', { by: 'ada', text: '!' }, { at: tx.at });
        return append('a', '3')(tx);
      }),
      store.run('append', '4'),
      store.undo(earlier),
      store.transactAsync((tx) => tx.people.has('eve')),
      store.fireTimers().then(() => [...listTimers(store.now())].length),
    ]);
    expect([first.result, second.value, read.result, timers]).toEqual(['123', '1234', true, 0]);
    expect(undone.offset).toBeGreaterThan(second.offset);
  });

  it('keeps the options of its call', async () => {
    const { store } = await opened(kind);
    const meta = { actor: 'ada' };
    const pending = store.transact(append('a', '3'), { meta });
    meta.actor = 'bob';
    expect(await pending).toMatchObject({ meta: { actor: 'ada' } });
  });

  it('refuses a nested call, while others are queued', async () => {
    const { store } = await opened(kind);
    const outer = store.transact((tx) => {
      textOf(tx, 'a');
      return { nested: store.transact(() => 1).catch((error: MemoirError) => error.code) };
    });
    await store.transact(() => 2);
    expect(await (await outer).result.nested).toBe('NestedTransaction');
  });

  it('commits before `close` resolves, with the calls behind it', async () => {
    const { store, nextLog, duringLoad } = await opened(kind);
    duringLoad(() => sleep(10));
    const calls = Promise.all([store.transact(append('a', '3')), store.transact(append('b', '3'))]);
    await store.close();
    await using reopened = await openStore({ ...definitions, log: nextLog() });
    expect((await reopened.transact((tx) => textOf(tx, 'a') + textOf(tx, 'b'))).result).toBe('123123');
    await calls;
  });

  it('fails with the error of its load, which stops no other call', async () => {
    const { store, duringLoad } = await opened(kind);
    const failure = new MemoirError('Damaged', 'the block is damaged');
    duringLoad(() => Promise.reject(failure));
    const outcomes = await Promise.allSettled([store.transact(append('a', '3')), store.transact(append('a', '4'))]);
    expect(outcomes).toMatchObject([{ reason: { code: 'Damaged' } }, { value: { result: '124' } }]);
    // The failure is no outcome of a command.
    duringLoad(() => Promise.reject(failure));
    await expect(store.run('guess', 'b')).rejects.toMatchObject({ name: 'MemoirError', code: 'Damaged' });
  });

  it('shares the outage of a load with the calls that have waited, so that timeouts do not add up', async () => {
    const { store, duringLoad } = await opened(kind);
    duringLoad(() => sleep(5).then(() => Promise.reject(new Error('the database is down'))));
    const calls = [append('a', '3'), append('b', '4'), append('new', '5')].map((body) => store.transact(body));
    const refused = { reason: { code: 'LogRefused' } };
    expect(await Promise.allSettled(calls)).toMatchObject([refused, refused, { status: 'fulfilled' }]);
    expect(await store.transact(append('a', '6'))).toMatchObject({ result: '126' });
  });

  it('is not told of a `Conflict` in `transactAsync`', async () => {
    const { store } = await opened(kind);
    const codes: string[] = [];
    await store.transactAsync(async (tx) => {
      await sleep(0);
      try {
        Array.from(tx.stream('a').read());
      } catch (error) {
        codes.push((error as MemoirError).code);
      }
    });
    expect(codes).toEqual(['Aborted']);
  });

  it('is not overtaken by a later `run` on a fork', async () => {
    const { store } = await opened(kind);
    using fork = await store.fork();
    const ended: string[] = [];
    await Promise.all(['a', 'new'].map((stream) => fork.run('guess', stream).then(() => ended.push(stream))));
    expect(ended).toEqual(['a', 'new']);
  });

  it('can be `compensate`, also in a dry run', async () => {
    const { store } = await opened(kind);
    const batch = await store.transact((tx) => say(tx, 'other', '!'));
    const compensate = (tx: Tx) => say(tx, 'other', textOf(tx, 'a'));
    const expected = { events: [{ data: { text: '12' } }] };
    expect(await store.undo(batch, { compensate, dryRun: true })).toMatchObject(expected);
    expect(await store.undo(batch, { compensate })).toMatchObject(expected);
  });

  it('can be an upgrade, also with a rehearsal', async () => {
    const { store, nextLog } = await opened(kind);
    await store.close();
    const copy = (stream: string) =>
      upgrade({
        name: `copy ${stream}`,
        from: tables,
        to: tables,
        run: (_, tx) => void tx.people.insert({ id: stream + textOf(tx as never, stream) }),
      });
    await using upgraded = await openStore({ ...definitions, log: nextLog(), upgrades: [copy('a'), copy('b')] });
    expect(Array.from(upgraded.now().people.scan(), ({ id }) => id)).toEqual(['a12', 'ada', 'b12']);
  });

  it('fails in `with` and in `transact` of a fork, which has `run`', async () => {
    const { store } = await opened(kind);
    const refusal = 'which a dry run or a transaction of a fork cannot wait for';
    expect(() => store.with(append('a', '3'))).toThrow(refusal);
    using forked = await store.fork();
    expect(() => forked.transact(append('a', '3'))).toThrow(refusal);
    expect((await forked.run('append', '3')).value).toBe('123');
  });
});

describe.each<Kind>(['one writer', 'many writers'])('a body that waits for old events, with %s', (kind) => {
  it('is not overtaken by an erasure', async () => {
    const { store, duringLoad } = await opened(kind);
    duringLoad(() => sleep(20));
    const pending = store.transact(append('a', '3'));
    await store.erase({ table: 'people', key: 'ada' });
    expect((await pending).result).toBe('123');
    expect((await store.transact((tx) => textOf(tx, 'a'))).result).toBe('---');
  });

  it('is not overtaken by a restore', async () => {
    const { store, duringLoad } = await opened(kind);
    const snapshot = await store.snapshot().toBytes();
    duringLoad(() => sleep(20));
    const [{ result }] = await Promise.all([store.transact(append('a', '3')), store.restore(snapshot)]);
    expect([result, store.stream('a').head]).toEqual(['123', 2]);
  });
});

it('decides on the events that another writer appends during the load', async () => {
  const { store, nextLog, duringLoad } = await opened('many writers');
  await using other = await openStore({ ...definitions, log: nextLog() });
  duringLoad(async () => {
    for (const text of 'wxyz') await other.transact((tx) => say(tx, 'a', text));
  });
  const batches = await Promise.all([store.transact(append('a', '3')), store.transact(append('a', '4'))]);
  expect(batches.map(({ result }) => result)).toEqual(['12wxyz3', '12wxyz34']);
});

it('gives a repeated id its old batch on the fork of a folder', async () => {
  await using store = await openStore({ ...definitions, log: fileLog({ dir: testFolder() }) });
  await store.transact((tx) => say(tx, 'a', '1'), { id: 'first' });
  for (const text of '2345') await store.transact((tx) => say(tx, 'b', text));
  using fork = await store.fork();
  const first = { repeated: true, events: [{ data: { text: '1' } }] };
  expect(fork.transact(() => undefined, { id: 'first' })).toMatchObject(first);
  expect(await fork.transactAsync(() => sleep(0), { id: 'first' })).toMatchObject(first);
});

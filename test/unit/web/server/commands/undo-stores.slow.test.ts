import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { nodeHandler } from '../../../../../src/entries/server-node.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { seededRandom } from '../../../../../src/txn/seeded-random.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { listen } from '../../../../support/network/listen.js';
import { queue, results } from '../../../../support/servers/served-bank.js';
import {
  boardCommands,
  boardOptions,
  put,
  PUT,
  redo,
  serveBoard,
  servedBoard,
  titlesOf,
  undo,
} from '../../../../support/servers/served-board.js';

function folderLog() {
  return fileLog({ dir: testFolder() });
}

function logOn(medium: BlockMedium, options = {}) {
  return sharedLog(() => Promise.resolve(medium.open({ random: () => 1, delayMs: 0 })), { name: 'test', ...options });
}

async function openBoard(log: ReturnType<typeof logOn>, options = {}) {
  const store = await openStore({ ...boardOptions, log, retain: 'all' });
  onTestFinished(() => store.close());
  return { store, ...serveBoard(store, options) };
}

interface Step {
  readonly id: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** The cards, and the stacks of each user, as the manual describes them. */
class Model {
  readonly titles: Record<string, string | undefined> = {};
  readonly #stacks = new Map(['ada', 'bob'].map((user) => [user, { undo: [] as Step[], redo: [] as Step[] }]));

  run(user: string, { name, input }: { name: string; input: { id: string; title: string } | null }): unknown {
    const stacks = this.#stacks.get(user)!;
    if (input !== null) {
      const step = { id: input.id, before: this.titles[input.id], after: input.title };
      if (name === 'put' && step.before !== step.after)
        Object.assign(stacks, { undo: [...stacks.undo, step], redo: [] });
      this.titles[step.id] = step.after;
      return undefined;
    }
    const isUndo = name === undo.name;
    const step = (isUndo ? stacks.undo : stacks.redo).pop();
    if (step === undefined) return null;
    if (this.titles[step.id] !== step.after) return 'Conflict';
    this.titles[step.id] = step.before;
    (isUndo ? stacks.redo : stacks.undo).push({ id: step.id, before: step.after, after: step.before });
    return PUT;
  }
}

describe('random commands, undos and restarts agree with a model', () => {
  const small = { keep: { batches: 3 }, retain: 'all' };
  it.each([
    ['in a folder', () => ({ log: folderLog() })],
    ['in a folder with a synchronous writer', () => ({ log: folderLog(), sync: true })],
    ['in a folder with a small window', () => ({ log: folderLog(), ...small })],
    ['on a shared log', () => ({ log: logOn(new BlockMedium()), retain: 'all' })],
    ['on a shared log with a small window', () => ({ log: logOn(new BlockMedium()), ...small })],
  ])('%s', async (seed, optionsOf) => {
    const random = seededRandom(seed);
    const pick = <A>(...all: A[]): A => all[Math.floor(random() * all.length)]!;
    const draw = () => {
      const id = pick('a', 'b', 'c');
      const title = id + pick(1, 2, 3);
      return pick<Parameters<Model['run']>[1]>(
        put(id, title),
        put(id, title, pick('put', 'putForGood')),
        undo,
        undo,
        redo,
      );
    };
    const options = { ...boardOptions, ...(optionsOf() as { log: ReturnType<typeof folderLog> }) };
    const model = new Model();
    const seen = new Set<unknown>();
    for (let life = 0; life < 4; life++) {
      await using store = await openStore(options);
      const { run, errors } = serveBoard(store);
      for (let request = 0; request < 10; request++) {
        const user = pick('ada', 'bob');
        const commands = Array.from({ length: pick(1, 3, 6) }, draw);
        const expected = commands.map((command) => model.run(user, command));
        expect([await run(user, ...commands), titlesOf(store), errors]).toEqual([expected, model.titles, []]);
        for (const result of expected) seen.add(result);
      }
      if (life % 2 === 0) await store.saveSnapshot();
    }
    expect(seen).toEqual(new Set([undefined, null, 'Conflict', PUT]));
  });
});

describe('undo on a shared log', () => {
  const list = [put('a', 'one'), put('a', 'two'), put('a', 'three'), undo, undo, redo];
  const expected = [undefined, undefined, undefined, PUT, PUT, PUT];

  it('is passed on to the writer', async () => {
    const medium = new BlockMedium();
    const address = await listen((request, response) => listener(request, response));
    const writer = await openBoard(logOn(medium, { address }));
    const listener = nodeHandler(writer.handler);
    const reader = await openBoard(logOn(medium), { forward: (to: string) => to });
    expect([await reader.run('ada', ...list), titlesOf(writer.store)]).toEqual([expected, { a: 'two' }]);
  });

  async function twoWriters() {
    const medium = new BlockMedium();
    return [await openBoard(logOn(medium, { writers: 'many' })), await openBoard(logOn(medium, { writers: 'many' }))];
  }

  it('runs once if two writers get it at the same time', async () => {
    const writers = await twoWriters();
    const answers = await Promise.all(writers.map(({ post }) => post(queue(1, list))));
    expect(answers.map(results)).toEqual([expected, expected]);
    await writers[0]!.store.sync();
    expect([writers[0]!.store.head, titlesOf(writers[0]!.store)]).toEqual([6, { a: 'two' }]);
  });

  it('undoes each command once if two writers undo for the same user', async () => {
    const writers = await twoWriters();
    await writers[0]!.run('ada', ...['1', '2', '3', '4', '5', '6', '7'].map((title) => put('a', title)));
    const answers = await Promise.all(writers.map(({ run }) => run('ada', undo, undo, undo)));
    await writers[0]!.store.sync();
    expect([answers.flat(), titlesOf(writers[0]!.store)]).toEqual([Array.from({ length: 6 }, () => PUT), { a: '1' }]);
  });
});

describe('undo after the log has changed', () => {
  const withNotes = (text: t.Mixed, migrate?: () => { id: string; text: string }) => ({
    ...boardOptions,
    tables: { ...boardOptions.tables, notes: table(t.strict({ id: t.string, text }), { primaryKey: 'id' }) },
    ...(migrate && { migrate: { notes: { 2: migrate } } }),
  });

  it('stops at the newest batch that the release cannot read', async () => {
    const log = folderLog();
    {
      await using store = await openStore({ ...withNotes(t.number), log });
      await serveBoard(store).run('ada', put('a', 'one'));
      await store.transact((tx) => tx.notes.put({ id: 'n', text: 1 }));
      await serveBoard(store).run('ada', put('b', 'two'));
    }
    {
      await using store = await openStore({ ...withNotes(t.string, () => ({ id: 'n', text: '1' })), log });
      await serveBoard(store).run('ada', put('c', 'three'));
      await store.saveSnapshot();
    }
    const refuse = () => {
      throw new Error('too old');
    };
    await using store = await openStore({ ...withNotes(t.string, refuse), log });
    const { run, errors } = serveBoard(store);
    expect([await run('ada', undo, undo, undo), errors]).toEqual([[PUT, PUT, null], []]);
  });

  it('is rejected, and blocks no queue, if only a newer release knows the events', async () => {
    const log = folderLog();
    {
      await using store = await openStore({ ...boardOptions, log });
      const { handler } = boardCommands.put;
      const putAndStar: typeof handler = (tx, ...rest) => void [handler(tx, ...rest), tx.emit('Starred', { by: 1 })];
      await serveBoard(store).run('ada', put('a', 'one'));
      const commands = { put: { ...boardCommands.put, handler: putAndStar } };
      await serveBoard(store, { commands }).run('ada', put('b', 'two'));
    }
    await using store = await openStore({ tables: boardOptions.tables, retired: ['Starred'], log });
    expect(await serveBoard(store).run('ada', undo, undo)).toEqual(['SchemaIncompatible', PUT]);
  });

  it('follows a restore', async () => {
    const { store, run } = await openBoard(logOn(new BlockMedium()));
    const other = servedBoard();
    await other.run('ada', put('x', 'restored'));
    await run('ada', put('a', 'one'), put('b', 'two'), undo);
    await store.restore(await other.store.snapshot().toBytes());
    expect(await run('ada', redo, undo, put('c', 'three'), undo)).toEqual([null, null, undefined, PUT]);
    expect(titlesOf(store)).toEqual({ x: 'restored' });
  });

  it('brings no row back that was erased from a folder', async () => {
    await using store = await openStore({ ...boardOptions, log: folderLog(), keep: { batches: 1 }, retain: 'all' });
    const { run } = serveBoard(store);
    await run('ada', put('a', 'one'), put('secret-card', 'a secret'), undo);
    await store.erase({ table: 'cards', key: 'secret-card' });
    expect([await run('ada', redo, undo, undo), titlesOf(store)]).toEqual([[null, PUT, null], {}]);
  });
});

describe('undo on a long log', () => {
  it('lets the process go on while it reads, and covers the newest 100,000 batches', async () => {
    const { store, run } = servedBoard({}, { keep: 'all' });
    await run('ada', put('old', 'old'), put('new', 'new'));
    for (let i = 1; i < 100_000; i++) store.transact((tx) => tx.cards.put({ id: 'other', title: `${i}` }));
    let turns = 0;
    const timer = setInterval(() => turns++, 0);
    const answers = await run('ada', undo, undo).finally(() => clearInterval(timer));
    expect([answers, Object.keys(titlesOf(store))]).toEqual([
      [PUT, null],
      ['old', 'other'],
    ]);
    expect(turns).toBeGreaterThan(0);
  });
});

it('rejects no command for lack of a row that another writer has just inserted', async () => {
  const medium = new BlockMedium();
  const logWith = (delayMs: number) =>
    sharedLog(() => Promise.resolve(medium.open({ random: () => 1, delayMs })), { name: 'test', writers: 'many' });
  const [one, other] = [await openBoard(logWith(0)), await openBoard(logWith(5))];
  for (let i = 0; i < 10; i++) {
    await one.run('ada', put(`c${i}`, `card ${i}`));
    expect(await other.run('ada', { name: 'comment', input: `c${i}` })).toEqual([undefined]);
  }
});

it('catches up with a shared log once for all rejections of a request', async () => {
  const { store, run } = await openBoard(logOn(new BlockMedium()));
  const sync = vi.spyOn(store, 'sync');
  expect([await run('ada', put('a', ''), put('b', ''), put('c', '')), sync.mock.calls.length]).toEqual([
    ['NoTitle', 'NoTitle', 'NoTitle'],
    1,
  ]);
});

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { Rejection } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { undoStacks } from '../../../../../src/entries/index.js';
import { decodeCommand } from '../../../../../src/fsm/command-encoding.js';
import { jsonOf, open, queue, results, servedBank } from '../../../../support/servers/served-bank.js';
import {
  boardCommands,
  boardOptions,
  command,
  put,
  PUT,
  redo,
  serveBoard,
  servedBoard,
  titlesOf,
  undo,
} from '../../../../support/servers/served-board.js';

const _ = undefined;

describe('memoir.undo and memoir.redo', () => {
  it("walk through the user's own commands, and return null at the end", async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('a', 'two'));
    await run('bob', put('b', 'by bob'));
    expect([await run('ada', undo), titlesOf(store)]).toEqual([[PUT], { a: 'one', b: 'by bob' }]);
    expect([await run('ada', undo, undo), titlesOf(store)]).toEqual([[PUT, null], { b: 'by bob' }]);
    expect([await run('bob', redo), await run('ada', redo, redo, redo)]).toEqual([[null], [PUT, PUT, null]]);
    expect([await run('ada', undo), titlesOf(store)]).toEqual([[PUT], { a: 'one', b: 'by bob' }]);
    expect(store.lastBatch()?.meta).toEqual({
      actor: 'ada',
      command: 'memoir.undo',
      originalCommand: 'put',
      undoes: 9,
    });
  });

  it('run once, with sequences and with ids', async () => {
    const list = [put('a', 'one'), put('a', 'two'), undo, put('b', 'three'), undo, redo];
    for (const request of [queue(1, list), { commands: list.map((one, i) => ({ id: `${i}`, ...one })) }]) {
      const { store, post } = servedBoard();
      const answers = [...(await Promise.all([post(request), post(request)])), await post(request)];
      for (const answer of answers) expect(results(answer)).toEqual([_, _, PUT, _, PUT, PUT]);
      expect([store.head, titlesOf(store)]).toEqual([6, { a: 'one', b: 'three' }]);
    }
  });

  it('each undo one command if two tabs send them at the same time', async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('a', 'two'), put('a', 'three'));
    expect(await Promise.all([run('ada', undo), run('ada', undo)])).toEqual([[PUT], [PUT]]);
    expect(titlesOf(store)).toEqual({ a: 'one' });
  });

  it('have nothing to redo after a new command that can be undone', async () => {
    const { run } = servedBoard();
    expect(await run('ada', put('a', 'one'), undo, put('b', 'two'), redo)).toEqual([_, PUT, _, null]);
  });

  it('skip commands that have not opted in, were rejected, or changed nothing', async () => {
    const { store, run } = servedBoard();
    const others = (id: string) => [put(id, id, 'putForGood'), put('x', ''), { name: 'remove', input: 'missing' }];
    expect((await run('ada', put('a', 'one'), ...others('b'), undo)).at(-1)).toEqual(PUT);
    expect((await run('ada', ...others('c'), undo, redo)).slice(-2)).toEqual([null, PUT]);
    expect(titlesOf(store)).toEqual({ a: 'one', b: 'b', c: 'c' });
  });

  it('skip a command whose batch only deletes expired rows', async () => {
    let now = 1000;
    const { store, run } = servedBoard({}, { clock: () => now, expiry: 'transactions' });
    store.transact((tx) => tx.cursors.insert({ id: 'ada', until: 2000 }));
    await run('ada', put('a', 'one'));
    now = 3000;
    await run('ada', { name: 'remove', input: 'missing' });
    expect(store.lastBatch()?.changes.map(({ table }) => table)).toContain('cursors');
    expect(await run('ada', undo)).toEqual([PUT]);
  });

  it("never undo the server's own writes, whatever their meta says", async () => {
    const { store, run } = servedBoard();
    store.transact((tx) => tx.cards.put({ id: 'a', title: 'one' }), { meta: { actor: 'ada', command: 'put' } });
    expect([await run('ada', undo), titlesOf(store)]).toEqual([[null], { a: 'one' }]);
  });

  it("skip a command that the server's own code has undone", async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('b', 'two'));
    undoStacks(store).undo('ada');
    expect([await run('ada', redo, undo, undo), titlesOf(store)]).toEqual([[null, PUT, null], {}]);
  });

  it('restore what a delete has cascaded to', async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), { name: 'comment', input: 'a' }, { name: 'remove', input: 'a' });
    expect([await run('ada', undo), store.now().comments.size]).toEqual([[{ command: 'remove' }], 1]);
  });

  it('reach only the batches that the store retains', async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('b', 'two'), put('c', 'three'), undo);
    store.compact(4);
    expect(await run('ada', undo, redo, undo, undo)).toEqual([null, PUT, PUT, null]);
  });

  it('bring no erased row back', async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('secret-card', 'a secret'), { name: 'remove', input: 'secret-card' }, redo);
    await store.erase({ table: 'cards', key: 'secret-card' });
    expect([await run('ada', undo, undo), titlesOf(store)]).toEqual([[PUT, null], {}]);
  });

  it('undo nothing if their input is invalid', async () => {
    const { run } = servedBoard();
    expect(await run('ada', put('a', 'one'), { ...undo, input: 1 }, undo)).toEqual([_, 'RowInvalid', PUT]);
  });

  it('can be overridden by application commands with the same names', async () => {
    const { run } = servedBoard({
      commands: { ...boardCommands, 'memoir.undo': command(t.null, () => 'own', { allow: true }) },
    });
    expect(await run('ada', put('a', 'one'), undo)).toEqual([_, 'own']);
  });

  it('are in the OpenAPI document if a command has opted in', async () => {
    const request = () => new Request('http://board.test/openapi.json', { headers: { authorization: 'Bearer ada' } });
    const schemasOf = async ({ handler }: Pick<ReturnType<typeof serveBoard>, 'handler'>) =>
      (await jsonOf(await handler(request()))).components.schemas;
    expect((await schemasOf(servedBoard()))['memoir.redoCommand'].properties.name).toEqual({ const: 'memoir.redo' });
    expect(await schemasOf(servedBank())).not.toHaveProperty(['memoir.undoCommand']);
  });
});

describe('a conflict', () => {
  it.each([
    ['a row has changed', put('b', 'two'), put('b', 'hidden')],
    ['a unique key is taken', put('a', 'renamed'), put('hidden', 'one')],
    ['a new row refers to the row', put('b', 'two'), { name: 'comment', input: 'b' }],
  ])('reveals no rows, and removes the command from the undo stack, if %s', async (_case, own, other) => {
    const { store, run, post, errors } = servedBoard();
    await run('ada', put('a', 'one', 'putForGood'), put('first', 'first'), own);
    await run('bob', other);
    const before = titlesOf(store);
    const outcome = { status: 'rejected', position: expect.anything(), code: 'Conflict', data: PUT };
    expect((await post(queue(1, [undo]))).body.outcomes).toEqual([outcome]);
    expect((await post(queue(1, [undo]))).body.outcomes).toEqual([{ ...outcome, repeated: true }]);
    expect([titlesOf(store), errors]).toEqual([before, []]);
    expect(await run('ada', redo, undo, undo)).toEqual([null, PUT, null]);
    expect(titlesOf(store)).not.toHaveProperty('first');
  });

  it('removes a command that cannot be redone from the redo stack', async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('b', 'two'), undo, undo);
    await run('bob', put('a', 'by bob'));
    expect(await run('ada', redo, redo, redo)).toEqual(['Conflict', PUT, null]);
    expect(titlesOf(store)).toEqual({ a: 'by bob', b: 'two' });
  });
});

describe('canUndo', () => {
  const withOptions = (given: object) => {
    const options = { allow: true, ...given };
    return servedBoard({
      commands: { put: { ...boardCommands.put, options }, star: { ...boardCommands.star, options } },
    });
  };

  it('checks the present rights for undo and redo, before a conflict is looked for', async () => {
    const { store, run } = servedBoard();
    await run('ada', put('a', 'one'), put('b', 'two'), put('c', 'three'), undo);
    await run('bob', put('b', 'by bob'));
    store.transact((tx) => ['b', 'c'].map((card) => tx.bans.insert({ user: 'ada', card })));
    expect(await run('ada', redo, undo, undo)).toEqual(['UndoNotAllowed', 'UndoNotAllowed', PUT]);
    expect(titlesOf(store)).toEqual({ b: 'by bob' });
  });

  it('gets the user and the changes that are taken back, without those of internal tables', async () => {
    const calls: unknown[] = [];
    const { run } = withOptions({ canUndo: (_tx: unknown, ...rest: unknown[]) => calls.push(rest) > 0 });
    await run('ada', put('a', 'one'), undo, redo);
    const row = { id: 'a', title: 'one' };
    const change = { table: 'cards', key: 'a' };
    expect(calls).toEqual([
      [{ id: 'ada' }, { kind: 'undo', events: [], changes: [{ ...change, kind: 'insert', after: row }] }],
      [{ id: 'ada' }, { kind: 'redo', events: [], changes: [{ ...change, kind: 'delete', before: row }] }],
    ]);
  });

  it.each([[1], ['yes'], [Promise.resolve(true)]])('refuses if it returns %o', async (result) => {
    const { run } = withOptions({ canUndo: () => result });
    expect(await run('ada', put('a', 'one'), undo)).toEqual([_, 'UndoNotAllowed']);
  });

  it('can throw a Rejection, and any other error goes to onError', async () => {
    const thrown = [new Error('hidden'), new Rejection('Archived', 'hidden', _, { userMessage: 'It is archived.' })];
    const canUndo = () => {
      throw thrown.pop()!;
    };
    const { post, errors } = withOptions({ canUndo });
    const { body } = await post(queue(1, [put('a', 'one'), put('b', 'two'), undo, undo, undo]));
    expect(results({ body }).slice(2)).toEqual(['Archived', 'CommandFailed', null]);
    expect([body.outcomes[2].userMessage, errors]).toEqual(['It is archived.', [new Error('hidden')]]);
    expect(JSON.stringify(body)).not.toContain('hidden');
  });

  it('must be a function, and so must compensate', () => {
    for (const options of [{ canUndo: true }, { compensate: () => {} }, { canUndo: () => true, compensate: 1 }])
      expect(() => withOptions(options)).toThrow(/commands\.put\.\w+ must be a function/);
  });

  it('needs a synchronous compensate for events', async () => {
    for (const [compensate, code] of [
      [undefined, 'OptionInvalid'],
      [() => Promise.reject(new Error('late')), 'AsyncBody'],
      [() => ({ _tag: 'Left', left: 'late' }), 'ResultRefused'],
    ] as const) {
      const { run, errors } = withOptions({ canUndo: () => true, compensate });
      expect(await run('ada', { name: 'star' }, undo, undo)).toEqual([_, code, null]);
      expect(errors).toMatchObject([{ code }]);
    }
  });
});

it("compensate gets the command's events for an undo, and the compensating events for a redo", async () => {
  const { store, run } = servedBoard();
  await run('ada', { name: 'star' }, undo, redo, undo);
  expect([1, 2, 3, 4].map((offset) => store.batch(offset).events[0]?.data.by)).toEqual([1, -1, 1, -1]);
});

describe('undo and redo are rejected, and the queue goes on,', () => {
  it('if no command has opted in', async () => {
    const { post, errors } = servedBank();
    const answer = await post(queue(1, [open('a'), undo, redo, open('b')]));
    expect([results(answer), errors]).toEqual([[_, 'UndoUnavailable', 'UndoUnavailable', _], []]);
  });

  it('by a state machine, in entries that nodes of every release can apply', async () => {
    const fsm = createFsm({ ...boardOptions, commands: boardCommands });
    const names = new Set<string | undefined>();
    const propose = (data: Uint8Array) => {
      names.add(decodeCommand(data)?.name);
      return fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    };
    const { post, errors } = serveBoard(fsm, { propose });
    const request = queue(1, [put('a', 'one'), undo, redo, put('b', 'two')]);
    for (const answer of [await post(request), await post(request)])
      expect(results(answer)).toEqual([_, 'UndoUnavailable', 'UndoUnavailable', _]);
    expect([titlesOf(fsm.store), [...names], errors]).toEqual([{ a: 'one', b: 'two' }, ['put', 'memoir.settings'], []]);
  });
});

import { describe, expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { boardCommands, boardOptions, PUT, put, servedBoard, titlesOf } from '../../../support/servers/served-board.js';

type Handler = (request: Request) => Promise<Response>;

/** A client that has made the card `earlier`, and is offline. The server rejects a card without a title. */
async function offlineBoard(wrap = (handler: Handler): Handler => handler) {
  const board = servedBoard();
  const handler = wrap(board.handler);
  const client = connect({
    url: 'http://board.test',
    tables: { cards: boardOptions.tables.cards },
    commands: boardCommands,
    user: { id: 'ada' },
    headers: { authorization: 'Bearer ada' },
    fetch: (url, init) => handler(new Request(url, init)),
  });
  onTestFinished(() => client.close().then(board.handler.close));
  await client.run('put', { id: 'earlier', title: 'earlier' });
  client.disconnect();
  const actions: Record<string, () => Promise<unknown>> = {
    undo: () => client.undo(),
    redo: () => client.redo(),
    rejected: () => client.run('put', { id: 'rejected', title: '' }),
    idle: () => client.run('remove', 'missing'),
    final: () => client.run('putForGood', { id: 'final', title: 'final' }),
  };
  /** Queues actions, and returns their values and codes. Any other word adds a card. */
  const queue = (words: string) => {
    const running = words.split(' ').map((id) => actions[id]?.() ?? client.run('put', { id, title: id }));
    return Promise.all(running.map((one) => one.catch(({ code }: { code: string }) => code)));
  };
  const send = (words: string) => {
    client.disconnect();
    const results = queue(words);
    client.reconnect();
    return results;
  };
  return { ...board, client, queue, send, cards: () => Object.keys(titlesOf(board.store)).join(' ') };
}

const _ = undefined;

describe('an undo behind a queued command', () => {
  it.each([
    ['rejected undo', ['NoTitle', null], 'earlier'],
    ['idle undo', [_, null], 'earlier'],
    ['a undo', [_, PUT], 'earlier'],
    ['a rejected undo', [_, 'NoTitle', null], 'a earlier'],
    ['a rejected undo undo', [_, 'NoTitle', null, PUT], 'earlier'],
    ['rejected undo undo', ['NoTitle', null, PUT], ''],
    ['rejected final undo', ['NoTitle', _, null], 'earlier final'],
    ['final undo', [_, PUT], 'final'],
    ['a undo redo undo redo', [_, PUT, PUT, PUT, PUT], 'a earlier'],
    ['a redo undo', [_, null, PUT], 'earlier'],
    ['rejected undo redo undo', ['NoTitle', null, null, null], 'earlier'],
  ])('takes back only that command in "%s"', async (words, results, left) => {
    const { send, cards } = await offlineBoard();
    expect([await send(words), cards()]).toEqual([results, left]);
  });

  it("takes back that command, although the user's other device has run a newer one", async () => {
    let interrupt: (() => Promise<unknown>) | undefined;
    const { client, queue, run, cards } = await offlineBoard((handler) => async (request) => {
      const isCommand = request.url.endsWith('commands');
      const response = await handler(request);
      if (isCommand) await interrupt?.();
      return response;
    });
    const undone = new Promise((resolve) => {
      interrupt = () => {
        interrupt = undefined;
        resolve(client.undo());
        return run('ada', put('phone', 'phone'));
      };
    });
    void queue('a');
    client.reconnect();
    expect([await undone, cards()]).toEqual([PUT, 'earlier phone']);
  });
});

it.each(['rejected undo redo', 'rejected redo'])('a redo restores no older work in "%s"', async (words) => {
  const { send, cards } = await offlineBoard();
  await send('undo');
  expect([(await send(words)).at(-1), cards()]).toEqual([null, '']);
  expect([await send('redo'), cards()]).toEqual([[PUT], 'earlier']);
});

it('a caller without a queue names a command by its id, and reaches none of another user', async () => {
  const { post, store } = servedBoard();
  const send = async (user: string, id: string, command: object) =>
    (await post({ id, ...command }, { authorization: `Bearer ${user}` })).body.value as unknown;
  await send('ada', 'first', put('a', 'one'));
  await send('ada', 'second', put('b', 'two'));
  const undoFirst = { name: 'memoir.undo', input: { id: 'first' } };
  expect([await send('bob', 'u1', undoFirst), await send('ada', 'u1', undoFirst)]).toEqual([null, PUT]);
  expect([await send('ada', 'u2', undoFirst), titlesOf(store)]).toEqual([null, { b: 'two' }]);
  expect(await send('ada', 'r', { name: 'memoir.redo', input: { id: 'u1' } })).toEqual(PUT);
});

import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, table, type Transaction } from '../../../../../src/entries/index.js';
import { serve } from '../../../../../src/entries/server.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';

const boards = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const members = table(t.strict({ board: t.string, user: t.string }), {
  primaryKey: ['board', 'user'],
  references: { ofBoard: { fields: ['board'], to: () => boards, onDelete: 'cascade' } },
});
const cards = table(t.strict({ id: t.string, board: t.string }), {
  primaryKey: 'id',
  references: { ofBoard: { fields: ['board'], to: () => boards, onDelete: 'cascade' } },
});
const comments = table(t.strict({ id: t.string, card: t.string }), {
  primaryKey: 'id',
  references: { ofCard: { fields: ['card'], to: () => cards, onDelete: 'cascade' } },
});

type Body = (tx: Transaction<{ members: typeof members; cards: typeof cards }>) => unknown;

const ofMember = ({ id }: { id: string }) => ({ $has: { ofBoard: { $has: { members: { user: id } } } } });
const COMMENT = { id: 'c', card: 'plan' };
const NOTHING = { rows: [], history: [], stream: [] };
const ALL = { rows: [COMMENT], history: ['insert', 'delete'], stream: ['insert', 'delete'] };

/** Bob is a member of the board `shared`. Batch 1 adds the card `plan` with a comment. */
function kanban(board = 'shared') {
  const store = createStore({ tables: { boards, members, cards, comments } });
  const handler = serve(store, {
    authenticate,
    access: {
      boards: { read: true, past: true },
      cards: { read: ofMember, past: true },
      comments: { read: (user) => ({ $has: { ofCard: ofMember(user) } }), past: true },
    },
  });
  onTestFinished(() => handler.close());
  store.transact((tx) => {
    for (const id of ['shared', 'private']) tx.boards.insert({ id });
    tx.members.insert({ board: 'shared', user: 'bob' });
    tx.cards.insert({ id: 'plan', board });
    tx.comments.insert(COMMENT);
  });

  /** The changes of comments that a stream has not delivered yet. */
  async function rest(lines: Awaited<ReturnType<ReturnType<typeof callerOf>['follow']>>) {
    const { offset } = store.transact((tx) => tx.boards.insert({ id: `end ${store.head}` }));
    const changes: { table: string; kind: string; before?: object; after?: object }[] = [];
    for (
      let line = await lines.next();
      line.type !== 'batch' || line.position.offset < offset;
      line = await lines.next()
    )
      changes.push(...(line.changes ?? []));
    await lines.close();
    return changes
      .filter((one) => one.table === 'comments')
      .map((one) => ((one.before ?? one.after) ? one.kind : 'key'));
  }

  /** What each route tells a user about the comment. */
  async function pastOf(user: string) {
    const { ask, read, follow } = callerOf(handler, user);
    return {
      rows: (await ask({ from: 'comments' }, 1)).result,
      history: (await read('tables/comments/history?key=c')).changes.map(({ kind }: never) => kind),
      stream: await rest(await follow('changes?from=1')),
    };
  }
  return { store, pastOf, rest, bob: callerOf(handler, 'bob') };
}

describe('a deleted row', () => {
  it('stays hidden if it was deleted while its card was private', async () => {
    const { store, pastOf } = kanban('private');
    store.transact((tx) => tx.comments.delete('c'));
    store.transact((tx) => tx.cards.update('plan', { board: 'shared' }));
    expect(await pastOf('bob')).toEqual(NOTHING);
  });

  it('stays hidden if the batch that deletes it shares its card', async () => {
    const { store, pastOf } = kanban('private');
    store.transact((tx) => [tx.comments.delete('c'), tx.cards.update('plan', { board: 'shared' })]);
    expect(await pastOf('bob')).toEqual(NOTHING);
  });

  it('stays in past states when its card is deleted, and when that is undone', async () => {
    const { store, pastOf, bob } = kanban();
    const { offset } = store.transact((tx) => tx.cards.delete('plan'));
    expect(await pastOf('bob')).toEqual(ALL);
    store.undo(offset);
    const { result } = await bob.ask({ from: 'cards', with: { comments: true } }, 1);
    expect(result).toEqual([{ id: 'plan', board: 'shared', comments: [COMMENT] }]);
  });

  it.each([
    ['its member is removed', (tx) => tx.members.delete(['shared', 'bob'])],
    ['its card is made private', (tx) => tx.cards.update('plan', { board: 'private' })],
  ] satisfies [string, Body][])('is hidden if its deletion is undone, and then %s', async (_, revoke) => {
    const { store, pastOf } = kanban();
    store.undo(store.transact((tx) => tx.boards.delete('shared')).offset);
    store.transact((tx) => void revoke(tx));
    const hidden = { ...NOTHING, stream: ['key'] };
    expect(await pastOf('bob')).toEqual(hidden);
    store.transact((tx) => tx.cards.delete('plan'));
    expect(await pastOf('bob')).toEqual(hidden);
  });

  it('stays visible if its deletion is undone and redone', async () => {
    const { store, pastOf } = kanban();
    store.undo(store.undo(store.transact((tx) => tx.comments.delete('c')).offset).offset);
    const twice = ['insert', 'delete', 'insert', 'delete'];
    expect(await pastOf('bob')).toEqual({ rows: [COMMENT], history: twice, stream: twice });
  });

  it('stays visible to the members of a deleted board, but not to those of a new one with its key', async () => {
    const { store, pastOf } = kanban();
    store.transact((tx) => tx.boards.delete('shared'));
    store.transact((tx) => [tx.boards.insert({ id: 'shared' }), tx.members.insert({ board: 'shared', user: 'eve' })]);
    expect([await pastOf('bob'), await pastOf('eve')]).toEqual([ALL, NOTHING]);
  });

  it('is hidden from a member who joins after the deletion', async () => {
    const { store, pastOf } = kanban();
    store.transact((tx) => tx.members.insert({ board: 'shared', user: 'ada' }));
    store.transact((tx) => tx.cards.delete('plan'));
    store.transact((tx) => tx.members.insert({ board: 'shared', user: 'eve' }));
    expect([await pastOf('ada'), await pastOf('eve')]).toEqual([ALL, NOTHING]);
  });
});

describe('around a deletion', () => {
  it.each(['before', 'after'])('a member who is removed %s a deletion gets nothing', async (when) => {
    const { store, pastOf } = kanban();
    if (when === 'after') store.transact((tx) => tx.cards.delete('plan'));
    store.transact((tx) => tx.members.delete(['shared', 'bob']));
    expect(await pastOf('bob')).toEqual(NOTHING);
    store.transact((tx) => tx.boards.delete('shared'));
    expect(await pastOf('bob')).toEqual(NOTHING);
  });

  it.each([
    ['shared', ['key']],
    ['private', []],
  ])('a lagging stream gets the key of a cascade only if the row was visible (%s)', async (board, expected) => {
    const { store, rest, bob } = kanban(board);
    const lines = await bob.follow('changes');
    store.transact((tx) => tx.cards.delete('plan'));
    store.transact((tx) => tx.boards.delete('shared'));
    expect(await rest(lines)).toEqual(expected);
  });

  it('a lagging stream gets the key of a deleted row whose card a later batch has deleted', async () => {
    const { store, rest, bob } = kanban();
    const lines = await bob.follow('changes');
    store.transact((tx) => tx.comments.delete('c'));
    store.transact((tx) => tx.cards.delete('plan'));
    expect(await rest(lines)).toEqual(['key']);
  });
});

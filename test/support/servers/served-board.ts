import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createStore, event, table, type ReadableStore, type Transaction } from '../../../src/entries/index.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { authenticate, poster, queue, results } from './served-bank.js';

const cards = table(t.strict({ id: t.string, title: t.string }), {
  primaryKey: 'id',
  indexes: { byTitle: { on: ['title'], unique: true } },
});
const comments = table(t.strict({ id: t.string, card: t.string }), {
  primaryKey: 'id',
  references: { card: { fields: ['card'], to: () => cards, onDelete: 'cascade' } },
});
/** A row takes the right to change a card from a user. */
const bans = table(t.strict({ user: t.string, card: t.string }), { primaryKey: ['user', 'card'] });
const cursors = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const tables = { cards, comments, bans, cursors };
const events = { Starred: event(t.strict({ by: t.number }), { personal: [] }) };

export const boardOptions = { tables: { ...tables, ...sessionTables() }, events };
export const command = commandOn(tables, events).forUser<{ id: string }>();

const Card = t.strict({ id: t.string, title: t.string });

function putCard(tx: Transaction<typeof tables>, card: t.TypeOf<typeof Card>): void {
  if (card.title === '') throw new Rejection('NoTitle', 'a card needs a title');
  tx.cards.put(card);
}

export const boardCommands = {
  put: command(Card, putCard, {
    allow: true,
    canUndo: (tx, user, { changes }) =>
      changes.every((one) => one.table !== 'cards' || !tx.bans.has([user.id, one.key])),
  }),
  remove: command(t.string, (tx, id) => void tx.cards.delete(id), { allow: true, canUndo: () => true }),
  star: command(t.null, (tx) => void tx.emit('Starred', { by: 1 }), {
    allow: true,
    canUndo: () => true,
    compensate(tx, _user, undone) {
      for (const { data } of undone.events) tx.emit('Starred', { by: -data.by });
    },
  }),
  putForGood: command(Card, putCard, { allow: true }),
  comment: command(t.string, (tx, card) => void tx.comments.insert({ id: `on ${card}`, card }), { allow: true }),
};

export const put = (id: string, title: string, name = 'put') => ({ name, input: { id, title } });
export const undo = { name: 'memoir.undo', input: null };
export const redo = { name: 'memoir.redo', input: null };

/** The result of an undo or a redo of `put`. */
export const PUT = { command: 'put' };

let clients = 0;

export function serveBoard(store: object, options: object = {}) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => errors.push(error);
  const handler = serve<typeof boardOptions.tables, typeof events>(store as never, {
    commands: boardCommands,
    authenticate,
    onError,
    limits: { requestsPerSecond: Infinity, commandsPerSecond: Infinity },
    ...options,
  });
  const post = poster(handler);
  /** Sends commands as a new queue of a user, and returns their values and codes. */
  const run = async (user: string, ...commands: object[]) =>
    results(await post({ ...queue(1, commands), client: `c${++clients}` }, { authorization: `Bearer ${user}` }));
  return { handler, post, run, errors };
}

/** A store in memory with its handler. */
export function servedBoard(options: object = {}, storeOptions: object = {}) {
  const store = createStore({ ...boardOptions, ...storeOptions });
  return { store, ...serveBoard(store, options) };
}

/** The title of each card. */
export function titlesOf(store: Pick<ReadableStore<typeof boardOptions.tables>, 'read'>) {
  return Object.fromEntries(store.read((view) => Array.from(view.cards.scan(), ({ id, title }) => [id, title])));
}

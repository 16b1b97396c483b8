/**
 * The application in the tabs: cards in lists. Each command changes one card and adds its own label to the card's
 * `trail`, so a row says which commands it has seen, how often, and in which order.
 */
import * as t from 'io-ts';

import type { Transaction } from '../../../src/entries/core.js';
import type { Definitions } from './libraries.js';

export const LISTS = ['todo', 'doing', 'done'];

const Card = t.strict({ id: t.string, listId: t.string, rank: t.number, trail: t.array(t.string) });
export type Card = t.TypeOf<typeof Card>;

const Input = t.strict({ label: t.string, id: t.string, listId: t.string, rank: t.number });
type Input = t.TypeOf<typeof Input>;

/** `draw` is an edit that runs only on the server. */
type CommandName = 'add' | 'edit' | 'draw' | 'move' | 'remove';

export interface Command {
  readonly name: CommandName;
  readonly input: Input;
}

/** The model of the handlers. Undefined stands for a card that does not exist. */
export function cardAfter(card: Card | undefined, { name, input }: Command): Card | undefined {
  const { label, id, listId, rank } = input;
  if (name === 'add') return { id, listId, rank, trail: [label] };
  if (card === undefined || name === 'remove') return undefined;
  return { ...card, ...(name === 'move' && { listId, rank }), trail: [...card.trail, label] };
}

export function defineTables({ table }: Definitions) {
  const lists = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const cards = table(Card, { primaryKey: 'id', references: { list: { fields: ['listId'], to: () => lists } } });
  return { lists, cards };
}

export type BoardTables = ReturnType<typeof defineTables>;
export type BoardTransaction = Transaction<BoardTables>;

export function handle({ Rejection }: Definitions, tx: BoardTransaction, { name, input }: Command): void {
  const { label, id, listId, rank } = input;
  if (name === 'add') return void tx.cards.insert({ id, listId, rank, trail: [label] });
  const card = tx.cards.get(id);
  if (card === undefined) throw new Rejection('Gone', 'the card was removed', { label });
  if (name === 'remove') return void tx.cards.delete(id);
  if (name === 'draw') tx.random();
  tx.cards.update(id, { ...(name === 'move' && { listId, rank }), trail: [...card.trail, label] });
}

export function defineCommands(
  { commandOn }: Definitions,
  tables: BoardTables,
  run: (tx: BoardTransaction, command: Command) => unknown,
) {
  const command = commandOn(tables).forUser<{ id: string }>();
  const define = (name: CommandName) => command(Input, (tx, input) => run(tx, { name, input }), { allow: true });
  return {
    add: define('add'),
    edit: define('edit'),
    draw: define('draw'),
    move: define('move'),
    remove: define('remove'),
  };
}

export type BoardCommands = ReturnType<typeof defineCommands>;

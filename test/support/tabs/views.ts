/** The queries of the board, each with a model that says which results are true. */
import { isDeepStrictEqual } from 'node:util';

import type { Query, queryOn } from '../../../src/entries/query.js';
import type { View as StoreView } from '../../../src/entries/core.js';
import { LISTS, type BoardTables, type Card } from './board.js';

/** What a tab may show on top of one state of the server. */
export interface Possible {
  /** The cards of the server's state. */
  readonly cards: readonly Card[];
  /** For each card, what the user's commands may have made of it. Undefined stands for no card. */
  readonly versions: ReadonlyMap<string, readonly (Card | undefined)[]>;
  /** False if the state includes all commands. */
  readonly lacksCommands: boolean;
  /** True if the tab is known to hold every card, because it shows the list of all cards. */
  readonly holdsAll: boolean;
}

export interface View {
  readonly name: string;
  readonly query: (query: ReturnType<typeof queryOn<BoardTables>>) => Query<unknown, StoreView<BoardTables>>;
  /** Those of the server's cards that a tab with this query is sure to hold. */
  readonly held: (cards: readonly Card[]) => readonly Card[];
  readonly cardsIn: (result: never) => readonly Card[];
  readonly allows: (result: never, possible: Possible) => boolean;
}

type Matches = (card: Card) => boolean;

const byRank = (a: Card, b: Card): number => a.rank - b.rank;

/** True if `shown` can be the matching cards in the order of their ranks, without those after the rank `end`. */
function isListOf(shown: readonly Card[], matches: Matches, { versions }: Possible, end = Infinity): boolean {
  const isSorted = shown.every((card, i) => i === 0 || shown[i - 1]!.rank < card.rank);
  const isTrue = (card: Card) => matches(card) && versions.get(card.id)?.some((one) => isDeepStrictEqual(one, card));
  const isOutside = (card: Card | undefined) => card === undefined || !matches(card) || card.rank > end;
  const ids = new Set(shown.map(({ id }) => id));
  const isComplete = [...versions].every(([id, ofCard]) => ids.has(id) || ofCard.some(isOutside));
  return isSorted && ids.size === shown.length && shown.every(isTrue) && isComplete;
}

function cardList(listId: string | undefined, limit?: number): View {
  const matches: Matches = (card) => listId === undefined || card.listId === listId;
  const where = listId === undefined ? {} : { listId };
  return {
    name: `${listId ?? 'all'}${limit === undefined ? '' : ` limit ${limit}`}`,
    query: (query) => query('cards', { where, orderBy: { rank: 'asc' }, ...(limit !== undefined && { limit }) }),
    held: (cards) => cards.filter(matches).sort(byRank).slice(0, limit),
    cardsIn: (shown: readonly Card[]) => shown,
    allows(shown: readonly Card[], possible) {
      if (limit === undefined) return isListOf(shown, matches, possible);
      // A command can take a card out of the list, and the tab may lack the card that follows.
      const mayEndEarly = shown.length === limit || possible.lacksCommands;
      const end = mayEndEarly ? (shown.at(-1)?.rank ?? -Infinity) : Infinity;
      return shown.length <= limit && isListOf(shown, matches, possible, end);
    },
  };
}

type ListWithCards = { readonly id: string; readonly cards: readonly Card[] };

const listsWithCards: View = {
  name: 'lists with cards',
  query: (query) => query('lists', { with: { cards: { orderBy: { rank: 'asc' } } } }),
  held: (cards) => cards,
  cardsIn: (lists: readonly ListWithCards[]) => lists.flatMap(({ cards }) => cards),
  allows: (lists: readonly ListWithCards[], possible) =>
    isDeepStrictEqual(
      lists.map(({ id }) => id),
      LISTS.toSorted(),
    ) && lists.every(({ id, cards }) => isListOf(cards, (card) => card.listId === id, possible)),
};

interface CountedList extends ListWithCards {
  readonly cardsByList: { readonly count: number };
}

const countedLists: View = {
  name: 'lists with cards and their count',
  query: (query) =>
    query('lists', { with: { cards: { orderBy: { rank: 'asc' } }, cardsByList: { measures: { count: 'count' } } } }),
  held: () => [],
  cardsIn: listsWithCards.cardsIn,
  allows: (lists: readonly CountedList[], possible) =>
    listsWithCards.allows(lists as never, possible) &&
    lists.every(({ cards, cardsByList }) => cardsByList.count === cards.length),
};

const listsInUse: View = {
  name: 'lists that have cards',
  query: (query) => query('lists', { where: { $has: { cards: true } } }),
  held: () => [],
  cardsIn: () => [],
  allows: (lists: readonly { readonly id: string }[], { versions }) =>
    LISTS.every((listId) =>
      lists.some(({ id }) => id === listId)
        ? [...versions.values()].some((ofCard) => ofCard.some((card) => card?.listId === listId))
        : [...versions.values()].every((ofCard) => ofCard.some((card) => card?.listId !== listId)),
    ),
};

/** True if one version of each card can be chosen so that the cards have this count and this sum of ranks. */
function canAddUpTo(choices: readonly (readonly (Card | undefined)[])[], count: number, ranks: number): boolean {
  const [first, ...rest] = choices;
  if (first === undefined || count < 0 || count > choices.length || ranks < 0) return count === 0 && ranks === 0;
  const possibleRanks = [...new Set(first.map((card) => card?.rank))];
  return possibleRanks.some((rank) => canAddUpTo(rest, rank === undefined ? count : count - 1, ranks - (rank ?? 0)));
}

const totals: View = {
  name: 'totals',
  query: (query) => query('cards', { measures: { count: 'count', ranks: { sum: 'rank' } } }),
  held: () => [],
  cardsIn: () => [],
  // A tab that holds all cards computes the totals itself, with its user's commands. Another tab shows the server's.
  allows({ count, ranks }: { readonly count: number; readonly ranks: number | null }, possible) {
    if ((ranks === null) !== (count === 0)) return false;
    if (canAddUpTo([...possible.versions.values()], count, ranks ?? 0)) return true;
    const ofServer = possible.cards.map((card) => [card]);
    return !possible.holdsAll && canAddUpTo(ofServer, count, ranks ?? 0);
  },
};

export const ALL_CARDS = cardList(undefined);

export const VIEWS: readonly View[] = [
  ALL_CARDS,
  cardList('todo'),
  cardList('doing'),
  cardList(undefined, 2),
  cardList(undefined, 4),
  cardList('todo', 2),
  listsWithCards,
  countedLists,
  listsInUse,
  totals,
];

/** The application whose storage the files `browser-….json` have. */
import * as t from 'io-ts';

import type { ConnectOptions } from '../../../../../src/entries/client.js';
import type { SavedDatabase } from '../../../../support/tabs/browser/database.js';
import type { ClientLibrary, Definitions, ServerLibrary } from '../../../../support/tabs/libraries.js';

export interface SavedBrowser {
  readonly database: SavedDatabase;
  /** The bodies of the requests to `commands` that the server has run. */
  readonly requests: readonly unknown[];
}

const user = { id: 'ada' };

/** @param cardFields the further fields that a release gives to cards */
function define({ table, commandOn }: Definitions, cardFields: t.Props = {}) {
  const lists = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const cards = table(t.strict({ ...cardFields, id: t.string, marks: t.array(t.string) }), { primaryKey: 'id' });
  const tables = { lists, cards };
  // The marks of the card tell which commands have run, how often, and in which order.
  const mark = commandOn(tables).forUser()(
    t.string,
    (tx, label) => void tx.cards.update('card', { marks: [...tx.cards.get('card')!.marks, label] }),
    { allow: true, canUndo: () => true },
  );
  return { tables, commands: { mark } };
}

/** A server with two lists and one card. */
export function startServer(memoir: ServerLibrary) {
  const { tables, commands } = define(memoir);
  const store = memoir.createStore({ tables: { ...tables, ...memoir.sessionTables() }, lineage: 'board' });
  store.transact((tx) => {
    for (const id of ['done', 'todo']) tx.lists.insert({ id });
    tx.cards.insert({ id: 'card', marks: [] });
  });
  const access = { lists: { read: true }, cards: { read: true } };
  const secret = 'the same in every release, and long enough';
  return { store, handler: memoir.serve(store, { commands, access, secret, authenticate: () => ({ user }) }) };
}

export interface TabOptions {
  readonly onError: (error: unknown) => void;
  readonly store?: string;
  readonly onUnassigned?: NonNullable<ConnectOptions<never, never>['onUnassigned']>;
  readonly cardFields?: t.Props;
}

/** A client, and the last results of its live queries. */
export function openTab(memoir: ClientLibrary, { cardFields, ...options }: TabOptions) {
  const definitions = define(memoir, cardFields);
  const client = memoir.connect({ ...definitions, ...options, url: '/', user, storage: 'board' });
  const query = memoir.queryOn(definitions.tables);
  const queries = {
    lists: query('lists'),
    cards: query('cards'),
    count: query('lists', { measures: { count: 'count' } }),
  };
  const shown: Record<string, unknown> = {};
  for (const [name, one] of Object.entries(queries))
    client.live<unknown>(one).subscribe((result) => (shown[name] = result));
  return { client, shown };
}

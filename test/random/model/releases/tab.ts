// A synced client of any release. It stays open while the releases of the server come and go.
import { connect, type Client } from '../../../../src/entries/client.js';
import { queryOn, type Query } from '../../../../src/entries/query.js';
import { serve, type ServerHandler } from '../../../../src/entries/server.js';
import { expectMatch, expectTrue, matches } from '../harness/match.js';
import { attemptAsync, until } from '../harness/outcome.js';
import type { Tables } from '../harness/store-types.js';
import type { Release } from './definitions.js';
import type { Bound } from './history.js';
import type { Data } from './migration.js';
import { tablesOf } from './model.js';
import { optionsOf } from './options.js';
import { idOf, Misfit } from './values.js';
import type { Process, World } from './world.js';

const user = { id: 'ada' };

const counterpartOf = (one: Bound, parent: Bound | undefined) =>
  parent?.fields.find((other) => idOf(other) === idOf(one));

/** A server does not send optional fields that it does not define. */
function servedPart(value: unknown, client: Bound, server: Bound | undefined): unknown {
  if (Array.isArray(value)) return value.map((item) => servedPart(item, client, server));
  if (typeof value !== 'object') return value;
  const fields = client.fields.filter((field) => !field.definition.isOptional || counterpartOf(field, server));
  const partOf = (field: Bound) =>
    servedPart((value as Data)[field.definition.name], field, counterpartOf(field, server));
  return Object.fromEntries(fields.map((field) => [field.definition.name, partOf(field)]));
}

/** A client takes the versions of its first server for its own, so that server must have its tables and versions. */
export function canOpenTab(world: World, release: Release): boolean {
  const client = world.preview(release);
  const server = world.running[0]?.bound;
  if (client === undefined || server === undefined) return false;
  return tablesOf(client).every((table) => counterpartOf(table, server)?.version === table.version);
}

export class Tab {
  readonly #client: Client<Tables, Record<never, never>>;
  readonly #queries: Query[];
  readonly #errors: unknown[] = [];
  /** The rows that were right at some time. A client that needs a reload may go on showing them. */
  readonly #rightRows: Data[] = [];
  #server: { process: Process; handler: ServerHandler } | undefined;

  constructor(
    readonly world: World,
    readonly release: Release,
  ) {
    const tables = optionsOf(release).tables as Tables;
    const onError = (error: unknown) => this.#errors.push(error);
    this.#serve();
    const fetch = (url: string, init: RequestInit) =>
      this.#server?.handler(new Request(url, init)) ?? Promise.reject(new TypeError('offline'));
    this.#client = connect({ url: 'http://model.test', tables, user, fetch, onError });
    this.#queries = Object.keys(tables).map((from) => queryOn(tables).parse({ from }) as Query);
    for (const query of this.#queries) this.#client.live(query).subscribe({ error: onError });
    world.closingHooks.push((process) => {
      if (process === this.#server?.process) this.#disconnect();
    });
  }

  #serve(): void {
    const process = this.world.running[0]!;
    const access = tablesOf(process.bound).map(({ definition }) => [definition.name, { read: true }]);
    const options = {
      access: Object.fromEntries(access),
      authenticate: () => ({ user }),
      secret: 'the same in each process that serves this store',
      limits: { requestsPerSecond: Infinity, msPerQuery: Infinity },
      onError: (error: unknown) => this.#errors.push(error),
    };
    this.#server = { process, handler: serve(process.store as never, options as never) };
  }

  #disconnect(): void {
    this.#client.disconnect();
    this.#server?.handler.close();
    this.#server = undefined;
  }

  #expected(bound: Bound): Data[][] | undefined {
    try {
      return tablesOf(bound).map((table) => {
        const served = counterpartOf(table, this.#server!.process.bound);
        return this.world.model.rows(table).map((row) => servedPart(row, table, served) as Data);
      });
    } catch (error) {
      if (error instanceof Misfit) return undefined;
      throw error;
    }
  }

  /** Returns whether the tab stays open. */
  async check(): Promise<boolean> {
    const { world } = this;
    const bound = world.preview(this.release);
    if (bound === undefined || world.running.length === 0) return false;
    if (this.#server === undefined) {
      this.#serve();
      this.#client.reconnect();
    }
    const expected = this.#expected(bound);
    this.#rightRows.push(...(expected?.flat() ?? []));
    const results = () => this.#queries.map((query) => this.#client.peek(query));
    const shown = () => results().map(({ value, isLoading }) => (isLoading ? 'loading' : value));
    const needsReload = () => this.#client.status.needs === 'reload';
    const isRight = () => this.#client.status.connection === 'online' && matches(shown(), expected);
    // If it never gets there, the comparisons below say what differs.
    await until('a client', () => needsReload() || isRight() || this.#errors.length > 0).catch(() => {});

    const isOfServer = this.#server!.process.release === this.release;
    if (!needsReload()) {
      expectMatch('the errors of a client', this.#errors.map(String), []);
      expectMatch('what a client shows', shown(), expected);
      if (!isOfServer) world.effects.push('serve a client of another release');
      return true;
    }
    expectTrue('a client of the same release needs a reload', !isOfServer, this.#client.status);
    const rows = (await attemptAsync(() => results().flatMap(({ value }) => value))).value ?? [];
    const wrong = rows.filter((row) => !this.#rightRows.some((right) => matches(row, right)));
    expectMatch('the wrong rows of a client that needs a reload', wrong, []);
    world.effects.push('tell a client to reload');
    return false;
  }

  async close(): Promise<void> {
    this.#disconnect();
    await this.#client.close();
  }
}

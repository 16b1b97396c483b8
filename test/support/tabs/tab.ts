/** The board in one page: a client, its subscriptions, and a record of all that the client tells the application. */
import type { Subscription } from 'rxjs';

import type { Client, ClientStatus, Synced } from '../../../src/entries/client.js';
import { defineCommands, defineTables, handle, type BoardCommands, type BoardTables, type Command } from './board.js';
import { Page, type Browser } from './browser/page.js';
import { loadClient } from './libraries.js';
import { USER } from './server.js';
import type { View } from './views.js';

export interface Emission extends Synced<unknown> {
  readonly view: View;
}

export interface TabObserver {
  /** Called after each task in which the tab has emitted results or a status. */
  readonly onUpdate: (tab: Tab, emissions: readonly Emission[]) => void;
  /** Gets what the option `onError` gets, and the errors of live queries. */
  readonly onError: (tab: Tab, error: unknown) => void;
}

export class Tab {
  readonly page: Page;
  readonly openedAt: number;
  /** The last result of each query that the tab subscribes to. */
  readonly results = new Map<View, Emission>();
  readonly #observer: TabObserver;
  readonly #client: Client<BoardTables, BoardCommands>;
  readonly #query;
  readonly #subscriptions = new Map<View, Subscription>();
  /** Those of the present task. */
  #emissions: Emission[] | undefined;

  constructor(
    readonly name: string,
    browser: Browser,
    observer: TabObserver,
    readonly keepsRefused = false,
  ) {
    this.page = new Page(browser);
    this.openedAt = browser.loop.now;
    this.#observer = observer;
    const memoir = loadClient(this.page.globals());
    const tables = defineTables(memoir);
    const commands = defineCommands(memoir, tables, (tx, command) => handle(memoir, tx, command));
    const onError = (error: unknown): void => observer.onError(this, error);
    this.#query = memoir.queryOn(tables);
    const options = { url: '/', tables, commands, user: USER, storage: 'board', keepRefused: keepsRefused };
    this.#client = memoir.connect({ ...options, onError });
    this.#client.statusChanges().subscribe(() => this.#update());
  }

  get status(): ClientStatus {
    return this.#client.status;
  }

  /** The labels in `status.waiting`, each with whether it is marked as needing the server. */
  get waiting(): ReadonlyMap<string, boolean> {
    return new Map(
      this.status.waiting.map((one) => [(one.input as Command['input']).label, one.needsServer !== undefined]),
    );
  }

  /** The labels in `status.refused`. */
  get refused(): readonly string[] {
    return this.status.refused.map(({ input }) => (input as Command['input']).label);
  }

  dismiss(label: string): Promise<void> {
    return this.#client.dismiss(this.status.refused[this.refused.indexOf(label)]!.id);
  }

  subscribe(view: View): void {
    const next = (result: Synced<unknown>): void => {
      const emission = { view, ...result };
      this.results.set(view, emission);
      this.#update().push(emission);
    };
    const error = (cause: unknown): void => this.#observer.onError(this, new Error(`${view.name} fails`, { cause }));
    this.#subscriptions.set(view, this.#client.live(view.query(this.#query)).subscribe({ next, error }));
  }

  unsubscribe(view: View): void {
    this.#subscriptions.get(view)!.unsubscribe();
    this.results.delete(view);
  }

  run({ name, input }: Command): Promise<unknown> {
    return this.#client.run(name, input);
  }

  #update(): Emission[] {
    if (this.#emissions !== undefined) return this.#emissions;
    const emissions: Emission[] = [];
    this.page.realm.loop.afterTask(() => {
      this.#emissions = undefined;
      this.#observer.onUpdate(this, emissions);
    });
    return (this.#emissions = emissions);
  }
}

// Up to memoir 0.12, a client without the option `store` kept the rows and commands of all stores in one database.
// A client with that option moves those that name its store to its own database. Only the program can assign the
// commands that name none.
//
// A command is copied before it is deleted, and keeps its id. So an interrupted move neither loses nor repeats it.

import { answerTo, IndexedDb, type ObjectStores, type Warn } from '../../../core/facade.js';
import { heldLocks } from '../browser/web-locks.js';
import type { ConnectOptions } from '../client-types.js';
import { idOfRow } from '../local/local-store.js';
import { describe, describeRefused, idOfCommand } from '../queue/command-queue.js';
import { keepRefusals, markAsDismissed } from '../storage/kept-refusals.js';
import { inOrder, keyOf } from '../storage/shared-queue.js';
import {
  databaseName,
  lockOfTab,
  NAMES,
  STATE,
  type StoredCommand,
  type StoredContent,
} from '../storage/stored-content.js';

type Decide = ConnectOptions<never, never>['onUnassigned'];

export class UnnamedStorage {
  readonly #name: string;
  readonly #store: string;
  readonly #decide: Decide;
  readonly #warn: Warn;

  constructor(storage: string, store: string, user: string, decide: Decide, warn: Warn) {
    this.#name = databaseName(storage, user);
    this.#store = store;
    this.#decide = decide;
    this.#warn = warn;
  }

  /** Moves the commands and rows that name the store. */
  async moveTo(target: IndexedDb<StoredContent>): Promise<void> {
    const found = await this.#transact(async ({ state, rows, commands }) => {
      const stored = await answerTo(state.get(STATE));
      const all = await answerTo(commands.getAll());
      return {
        named: all.filter(({ madeIn }) => madeIn?.store === this.#store),
        synced: stored?.store === this.#store ? { state: stored, rows: await answerTo(rows.getAll()) } : undefined,
      };
    });
    if (found === undefined || (found.named.length === 0 && found.synced === undefined)) return;
    const { named, synced } = found;
    await target.transact('readwrite', async ({ state, rows, commands }) => {
      const copied = new Set(await answerTo(commands.getAllKeys()));
      for (const { madeIn: _madeIn, ...command } of named)
        if (!copied.has(keyOf(command))) commands.put(command, keyOf(command));
      if (synced === undefined || (await answerTo(state.get(STATE))) !== undefined) return;
      for (const row of synced.rows) rows.put(row, idOfRow(row));
      state.put({ ...synced.state, store: undefined }, STATE);
    });
    await this.#transact(({ state, rows, commands }) => {
      for (const command of named) commands.delete(keyOf(command));
      if (synced === undefined) return;
      state.delete(STATE);
      rows.clear();
    });
  }

  /** Hands the commands that closed tabs have left to the program. Returns true if it has assigned them. */
  async handOver(): Promise<boolean> {
    const all = await this.#transact(readUnassigned);
    if (all === undefined) return false;
    const locks = await heldLocks();
    const left = all.filter((one) => !locks.has(lockOfTab(this.#name, one.client)));
    if (left.length === 0) return false;
    if (this.#decide === undefined) this.#warn('CommandsHeld', { path: 'onUnassigned' }, () => heldMessage(left));
    const decision = await this.#decide?.(left.map((one) => (one.refusal ? describeRefused(one) : describe(one))));
    if (decision !== 'send' && decision !== 'discard') return false;
    const keys = new Set(left.map(keyOf));
    await this.#transact(async (stores) => {
      const { commands, state } = stores;
      // Read them again: a tab of another store may have decided first.
      for (const command of await readUnassigned(stores)) {
        if (!keys.has(keyOf(command))) continue;
        if (command.refusal !== undefined) markAsDismissed(state, idOfCommand(command));
        if (decision === 'send') commands.put({ ...command, madeIn: { store: this.#store } }, keyOf(command));
        else commands.delete(keyOf(command));
      }
    });
    return decision === 'send';
  }

  /** Returns undefined if there is no such database. */
  async #transact<A>(work: (stores: ObjectStores<StoredContent>) => A | Promise<A>): Promise<A | undefined> {
    if (!(await IndexedDb.names()).includes(this.#name)) return undefined;
    const database = await IndexedDb.open<StoredContent>(this.#name, NAMES);
    return database.transact('readwrite', work).finally(() => database.close());
  }
}

/** The kept refusals, and then the unanswered commands. */
async function readUnassigned(stores: ObjectStores<StoredContent>): Promise<readonly StoredCommand[]> {
  const records = inOrder(await answerTo(stores.commands.getAll()), '');
  const toKeep = records.map((one) => (one.isKept ? one : { ...one, refusal: undefined }));
  const { kept } = await keepRefusals(stores.state, toKeep);
  return [...kept, ...records.filter(({ acceptedAt, refusal }) => (acceptedAt ?? refusal) === undefined)];
}

function heldMessage(commands: readonly StoredCommand[]): string {
  const names = [...new Set(commands.map(({ name }) => name))].join(', ');
  return `stored commands name no store, so they are not sent: ${names}. Decide in onUnassigned of connect`;
}

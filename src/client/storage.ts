import { MemoirError } from '../entries/core.js';
import { answerTo, IndexedDb, keysBetween, type ObjectStores } from '../platform/indexed-db.js';
import type { QueuedCommand } from './command-queue.js';
import { idOfRow, type ServerRow, type ServerRows } from './local-store.js';
import type { ServerState } from './server-state.js';

interface Content {
  readonly state: ServerState;
  readonly rows: ServerRow;
  readonly commands: QueuedCommand;
}

/** Web Locks (https://w3c.github.io/web-locks/). A browser releases those of a tab when it closes or crashes. */
interface Locks {
  request(name: string, options: object, hold: (lock: object | null) => unknown): Promise<unknown>;
}

export interface StorageParts {
  /** The whole state, for the first write of this tab. */
  readonly current: () => { readonly state: ServerState | undefined; readonly rows: () => ServerRows };
  /** Receives the commands of a tab that has closed. */
  readonly adopt: (commands: readonly QueuedCommand[]) => void;
  readonly onError: (error: unknown) => void;
}

const STATE = 'state';

/**
 * Keeps the rows and commands of one user in IndexedDB. Each tab holds a lock on its queue of commands, and another one
 * takes the queue over when it gets that lock. All tabs read the rows when they start; one at a time writes them.
 */
export class ClientStorage {
  readonly #name: string;
  readonly #parts: StorageParts;
  readonly #closing = new AbortController();
  #database: IndexedDb<Content> | undefined;
  /** Tells the tabs that are open already whose commands are being stored. */
  #announce: (() => void) | undefined;
  /** The queues whose locks this tab waits for, or has got by waiting. */
  readonly #watched = new Set<string>();
  /** Whether this tab writes the state, and whether all of it is still to be written. */
  #duty: 'none' | 'all' | 'changes' = 'none';
  #rows: ServerRows | undefined;
  #commands = new Map<string, QueuedCommand | undefined>();
  #written: Promise<void> = Promise.resolve();
  #isWriteDue = false;

  constructor(name: string, user: string, parts: StorageParts) {
    this.#name = `memoir.client.${JSON.stringify([name, user])}`;
    this.#parts = parts;
  }

  /** @param restore receives the stored state, before the commands are passed to `adopt` */
  async open(client: string, restore: (state: ServerState, rows: ServerRows) => void): Promise<void> {
    await this.#lock(client, false);
    const database = await IndexedDb.open<Content>(this.#name, ['state', 'rows', 'commands']);
    this.#database = database;
    const channel = new BroadcastChannel(this.#name);
    channel.addEventListener('message', (event) => this.#watch(Reflect.get(event, 'data') as string));
    this.#closing.signal.addEventListener('abort', () => channel.close());
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no such parameter
    this.#announce = () => channel.postMessage(client);
    const [state, rows, commands] = await database.transact('readonly', (stores) =>
      Promise.all([
        answerTo(stores.state.get(STATE)),
        answerTo(stores.rows.getAll()),
        answerTo(stores.commands.getAll()),
      ]),
    );
    const orphans: QueuedCommand[][] = [];
    for (const other of new Set(commands.map((command) => command.client))) {
      if (await this.#lock(other, false)) orphans.push(await this.#commandsOf(other));
      else this.#watch(other);
    }
    if (state !== undefined) restore(state, new Map(rows.map((row) => [idOfRow(row), row])));
    for (const queue of orphans.sort((a, b) => (a[0]?.at ?? 0) - (b[0]?.at ?? 0))) this.#parts.adopt(queue);
    this.#later(STATE, () => {
      this.#duty = 'all';
      this.#schedule();
    });
    this.#schedule();
  }

  /** @param changed the rows that have changed; undefined if all were replaced */
  saveState(changed: ServerRows | undefined): void {
    if (this.#duty === 'none') return;
    if (changed === undefined) this.#duty = 'all';
    this.#rows ??= new Map();
    for (const [id, row] of changed ?? []) this.#rows.set(id, row);
    this.#schedule();
  }

  saveCommand(command: QueuedCommand, isGone: boolean): void {
    this.#commands.set(`${command.client}:${String(command.sequence).padStart(16, '0')}`, isGone ? undefined : command);
    this.#schedule();
  }

  /** Resolves when all that was saved is written, or has failed. */
  get flushed(): Promise<void> {
    return this.#written;
  }

  async close(forget: boolean): Promise<void> {
    await this.#written;
    this.#database?.close();
    try {
      // If it were only emptied, the other tabs would fill it again.
      if (forget) await IndexedDb.delete(this.#name);
    } finally {
      this.#closing.abort();
    }
  }

  #schedule(): void {
    if (this.#isWriteDue) return;
    this.#isWriteDue = true;
    this.#written = this.#written.then(() => this.#write()).catch(this.#parts.onError);
  }

  /** The state and the commands are written together, so that the stored ones fit each other. */
  async #write(): Promise<void> {
    this.#isWriteDue = false;
    const database = this.#database;
    if (database === undefined) return;
    const commands = this.#commands;
    this.#commands = new Map();
    if (!database.isOpen) return;
    if (commands.size > 0) this.#announce?.();
    const writeCommands = (stores: ObjectStores<Content>): void => {
      for (const [key, command] of commands)
        if (command === undefined) stores.commands.delete(key);
        else stores.commands.put(command, key);
    };
    try {
      await database.transact('readwrite', (stores) => {
        writeCommands(stores);
        return this.#writeState(stores);
      });
    } catch (error) {
      this.#parts.onError(error);
      // The quota may be used up. Rows can be fetched again, and commands cannot.
      this.#duty = 'none';
      this.#commands = new Map([...commands, ...this.#commands]);
      await database.transact('readwrite', ({ state, rows }) => [state.clear(), rows.clear()]);
      await database.transact('readwrite', writeCommands);
    }
  }

  async #writeState(stores: ObjectStores<Content>): Promise<void> {
    const { state, rows } = this.#parts.current();
    const changed = this.#rows;
    this.#rows = undefined;
    if (this.#duty === 'none' || state === undefined || (this.#duty === 'changes' && changed === undefined)) return;
    const isWhole = this.#duty === 'all';
    this.#duty = 'changes';
    if (isWhole) stores.rows.clear();
    // Another tab has dropped the rows to make room. With only the changed ones, the state would have gaps.
    else if ((await answerTo(stores.state.get(STATE))) === undefined) return void (this.#duty = 'none');
    for (const [id, one] of isWhole ? rows() : changed!)
      if (one.row === undefined) stores.rows.delete(id);
      else stores.rows.put(one, id);
    stores.state.put(state, STATE);
  }

  async #commandsOf(client: string): Promise<QueuedCommand[]> {
    const range = keysBetween(`${client}:`, `${client};`);
    if (this.#database?.isOpen !== true) return [];
    return this.#database.transact('readonly', ({ commands }) => answerTo(commands.getAll(range)));
  }

  /** Takes over the commands of another tab when it has closed. */
  #watch(client: string): void {
    if (this.#watched.has(client)) return;
    this.#watched.add(client);
    this.#later(client, async () => this.#parts.adopt(await this.#commandsOf(client)));
  }

  /** Acts when the tab that holds a lock has closed. */
  #later(name: string, act: () => unknown): void {
    this.#lock(name, true)
      .then(act)
      .catch((error: unknown) => this.#closing.signal.aborted || this.#parts.onError(error));
  }

  /** Takes a lock until the storage is closed. Returns false if it is held and the caller does not wait. */
  #lock(name: string, waits: boolean): Promise<boolean> {
    const { signal } = this.#closing;
    const locks = (globalThis as { navigator?: { locks?: Locks } }).navigator?.locks;
    if (locks === undefined)
      throw new MemoirError('OptionInvalid', 'storage needs a browser, and a page from HTTPS or localhost', {
        path: 'storage',
      });
    return new Promise((resolve, reject) => {
      const hold = (lock: object | null): unknown => {
        resolve(lock !== null);
        return lock === null || signal.aborted || new Promise((release) => signal.addEventListener('abort', release));
      };
      locks.request(`${this.#name}.${name}`, waits ? { signal } : { ifAvailable: true }, hold).catch(reject);
    });
  }
}

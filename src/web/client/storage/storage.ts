// Keeps the rows and commands of one user in IndexedDB, for all tabs.
//
// Invariants:
// - No data depends on a lock, a clock or a message. A tab's lock only tells that it is open, and a message only tells
//   the others to read the commands again.
// - Nothing waits for the database longer than two seconds. Its writes still happen, in order, if it answers later.
// - The name, the version and the object stores never change, so every release finds what the others have stored.

import { answerTo, IndexedDb, MemoirError, messageOf, settlesWithin } from '../../../core/facade.js';
import { rejectionOf, type CommandQueue, type QueuedCommand } from '../queue/command-queue.js';
import { idOfRow, type ServerRows } from '../local/local-store.js';
import { clearDatabase, deleteDatabase, deleteDatabases } from './delete-databases.js';
import { markAsDismissed } from './kept-refusals.js';
import { RepeatedJob } from './repeated-job.js';
import { includes } from '../local/server-state.js';
import { SharedQueue } from './shared-queue.js';
import {
  databaseName,
  isDatabaseOf,
  isDeleted,
  lockOfTab,
  NAMES,
  STATE,
  type StoredContent,
  type StoredState,
} from './stored-content.js';
import { deleteStoredRows, StoredRows, type RowSource } from './stored-rows.js';
import type { UnnamedStorage } from '../upgrade/unnamed-storage.js';
import { heldLocks, LockHolder } from '../browser/web-locks.js';

export interface StorageParts {
  readonly queue: CommandQueue;
  readonly source: RowSource;
  /** Undefined without the option `store`. */
  readonly unnamed: UnnamedStorage | undefined;
  /** Receives the stored state, after the queue has got the stored commands. */
  readonly restore: (state: StoredState, rows: ServerRows) => void;
  /** Called whenever the queue was compared with the stored commands. */
  readonly onCommands: () => void;
  readonly onError: (error: unknown) => void;
}

const WAIT_MS = 2000;

/** How often to reread the storage while other tabs can change what it shows, in ms. They close without notice. */
const POLL_MS = 5000;

export class ClientStorage {
  /** Resolves when the stored rows and commands were read, or the database has not answered in time. */
  readonly opened: Promise<void>;
  readonly #name: string;
  readonly #isOfUser: (database: string) => boolean;
  readonly #parts: StorageParts;
  readonly #opening: Promise<void>;
  readonly #lock = new LockHolder();
  readonly #queueJob = new RepeatedJob(() => this.#updateQueue());
  readonly #rowsJob = new RepeatedJob(() => this.#writeRows());
  #database: IndexedDb<StoredContent> | undefined;
  #channel: InstanceType<typeof BroadcastChannel> | undefined;
  #shared: SharedQueue | undefined;
  /** Undefined before the start, and after rows could not be written. */
  #rows: StoredRows | undefined;
  readonly #added: QueuedCommand[] = [];
  #heldLocks: ReadonlySet<string> = new Set();
  #pollTimer: ReturnType<typeof setTimeout> | undefined;
  #isSyncDue = false;
  #isDeletionDue = false;
  #isFailing = false;
  #isStalled = false;
  #isClosed = false;

  constructor(storage: string, store: string | undefined, user: string, parts: StorageParts) {
    this.#name = databaseName(store === undefined ? storage : [storage, store], user);
    this.#isOfUser = (database) => isDatabaseOf(database, storage, user);
    this.#parts = parts;
    this.#opening = this.#open().catch((error: unknown) => {
      this.#stop();
      parts.onError(error);
    });
    this.opened = this.#waitFor(this.#opening);
  }

  isOpenTab(client: string): boolean {
    return this.#heldLocks.has(lockOfTab(this.#name, client));
  }

  /** Stores a new command of this tab, together with the others of the same turn. */
  add(command: QueuedCommand): void {
    if (this.#isClosed || this.#added.push(command) > 1) return;
    queueMicrotask(() => {
      this.#writeAdded();
      void this.#waitFor(this.#queueJob.run());
    });
  }

  /** Writes a dismissal immediately, after the commands that were made before it. The sync repeats a failed write. */
  dismiss(id: string): Promise<void> {
    this.#writeAdded();
    this.#database?.transact('readwrite', ({ state }) => markAsDismissed(state, id)).catch(() => undefined);
    this.#announce();
    return this.syncQueue();
  }

  /** Syncs the queue with the stored commands. Resolves after a sync that started after this call. */
  syncQueue(): Promise<void> {
    return this.#waitFor(this.#requestSync());
  }

  /** Call after each update. @param changed undefined if all rows were replaced */
  saveState(changed: ServerRows | undefined, isRewound: boolean): void {
    this.#rows?.note(changed, isRewound, this.#parts.queue.client);
    void this.#rowsJob.run();
  }

  /** Deletes the stored rows of all tabs, and keeps the commands. */
  deleteRows(): void {
    this.#rows?.forgetState();
    this.#isDeletionDue = true;
    void this.#rowsJob.run();
  }

  /** Call when the page is shown: at first, after it was hidden, or after it was in the back/forward cache. */
  onPageShown(): void {
    this.#rows?.markAsInUse();
    void this.#rowsJob.run();
    void this.syncQueue();
  }

  /** Says whether this tab counts as open. If it does not, other tabs report the refusals of its commands. */
  async setOpen(isOpen: boolean): Promise<void> {
    if (isOpen) await this.#lock.take([lockOfTab(this.#name, this.#parts.queue.client)]);
    else this.#lock.release();
  }

  async close(): Promise<void> {
    await settlesWithin(WAIT_MS, this.#flush());
    this.#stop();
  }

  /**
   * Deletes the user's databases of all stores. It asks for its own at once, so that needs no running page.
   *
   * @throws (rejects) `LogRefused` if the data are not gone in time
   */
  async forget(): Promise<void> {
    const cleared = this.#database && clearDatabase(this.#database);
    this.#stop();
    const isOther = (name: string): boolean => name !== this.#name && this.#isOfUser(name);
    await Promise.all([deleteDatabase(this.#name, cleared), deleteDatabases(isOther)]);
  }

  #stop(): void {
    this.#isClosed = true;
    clearTimeout(this.#pollTimer);
    this.#rows?.stopWaiting();
    this.#database?.close();
    this.#lock.release();
    this.#announce();
    this.#channel?.close();
    this.#channel = undefined;
  }

  async #open(): Promise<void> {
    const { queue, source, restore, unnamed } = this.#parts;
    const opening = IndexedDb.open<StoredContent>(this.#name, NAMES);
    const [database] = await Promise.all([opening, this.setOpen(true)]);
    if (this.#isClosed) return database.close();
    this.#database = database;
    this.#channel = new BroadcastChannel(this.#name);
    this.#channel.addEventListener('message', () => void this.syncQueue());
    const shared = (this.#shared = new SharedQueue(database, queue));
    if (unnamed !== undefined) {
      this.#writeAdded();
      await unnamed.moveTo(database).catch((error: unknown) => this.#report(error));
      if (!database.isOpen) return;
    }
    const reading = database.transact('readonly', ({ state, rows, commands }) =>
      Promise.all([answerTo(state.get(STATE)), answerTo(rows.getAll()), answerTo(commands.getAll())]),
    );
    this.#writeAdded();
    void this.#requestSync();
    const [state, rows, commands] = await reading;
    if (!database.isOpen) return;
    shared.restore(commands);
    // Drop the resume token of an unchecked state, so that the server resends all rows.
    const usable = state?.isChecked ? state : state && { ...state, token: '' };
    if (usable !== undefined) restore(usable, new Map(rows.map((row) => [idOfRow(row), row])));
    this.#rows = new StoredRows(database, source, () => void this.#rowsJob.run());
    this.#rows.restore(usable);
    this.#parts.onCommands();
    if (unnamed !== undefined) this.#handOver(unnamed, database).catch((error: unknown) => this.#report(error));
  }

  async #handOver(unnamed: UnnamedStorage, database: IndexedDb<StoredContent>): Promise<void> {
    if (!(await unnamed.handOver())) return;
    await unnamed.moveTo(database);
    await this.syncQueue();
  }

  #writeAdded(): void {
    if (this.#shared === undefined || this.#added.length === 0 || this.#isClosed) return;
    this.#shared.add(this.#added.splice(0));
    this.#announce();
  }

  #requestSync(): Promise<void> {
    this.#isSyncDue = true;
    return this.#queueJob.run();
  }

  /** A sync reads all commands, so this avoids it if this tab has only added some. */
  async #updateQueue(): Promise<void> {
    await this.#opening;
    if (!this.#isSyncDue && !this.#isClosed && (await this.#shared?.numberAdded())) this.#announce();
    else await this.#syncQueue();
  }

  async #syncQueue(): Promise<void> {
    this.#isSyncDue = false;
    this.#heldLocks = await heldLocks();
    const shared = this.#shared;
    if (shared === undefined || this.#isClosed) return;
    const facts = { isOpenTab: (client: string) => this.isOpenTab(client), isInStoredRows: this.#isInStoredRows };
    try {
      const { hasWritten, refused } = await shared.sync(facts).catch(async (error: unknown) => {
        await this.#makeRoom(error);
        return shared.sync(facts);
      });
      if (hasWritten) this.#announce();
      for (const command of refused) this.#parts.onError(rejectionOf(command));
      this.#isFailing = false;
    } catch (error) {
      // If a logout in another tab has closed the database, warn only if this tab has commands to store.
      const matters = this.#database!.isOpen || shared.hasUnwritten;
      if (matters && !this.#isFailing) this.#warn(messageOf(error));
      this.#isFailing = matters;
    }
    // The commands of other tabs are gone with the database.
    if (!this.#database!.isOpen) shared.receiveNone();
    clearTimeout(this.#pollTimer);
    const isShared = shared.hasOthers || this.#parts.queue.refused.list.length > 0;
    if (isShared) this.#pollTimer = setTimeout(() => void this.syncQueue(), POLL_MS);
    this.#parts.onCommands();
  }

  readonly #isInStoredRows = (command: QueuedCommand): boolean => {
    const stored = this.#rows?.stored;
    if (stored === undefined || isDeleted(stored) || includes(stored, command) === true) return true;
    // If the lineage has changed, the server was restored from a backup, and has lost the command.
    const { lineage } = stored.position;
    return lineage !== command.acceptedAt?.lineage && lineage === this.#parts.source.state?.position.lineage;
  };

  async #writeRows(): Promise<void> {
    await this.#opening;
    if (this.#database?.isOpen !== true) return;
    if (this.#isDeletionDue) await this.#deleteRows(this.#database).catch((error: unknown) => this.#report(error));
    await this.#rows?.write().catch((error: unknown) => this.#makeRoom(error).catch(() => this.#report(error)));
    if (this.#shared?.hasEnded === true) void this.syncQueue();
  }

  async #deleteRows(database: IndexedDb<StoredContent>): Promise<void> {
    this.#isDeletionDue = false;
    const stored = await deleteStoredRows(database);
    if (this.#rows !== undefined) this.#rows.stored = stored;
  }

  /** If the quota is used up, drops the rows: unlike commands, they can be fetched again. @throws any other error */
  async #makeRoom(error: unknown): Promise<void> {
    const rows = this.#rows;
    if (rows === undefined || ((error as Error).cause as Error | undefined)?.name !== 'QuotaExceededError') throw error;
    this.#report(error);
    this.#rows = undefined;
    await rows.clear();
  }

  #report(error: unknown): void {
    // Ignore the error if a logout in another tab has deleted the database.
    if (this.#database?.isOpen === true) this.#parts.onError(error);
  }

  async #flush(): Promise<void> {
    await this.#opening;
    this.#writeAdded();
    this.#rows?.stopWaiting();
    await this.#rowsJob.run();
    await this.#requestSync();
  }

  /** Notifies the other tabs. */
  #announce(): void {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no such parameter
    this.#channel?.postMessage(undefined);
  }

  async #waitFor(work: Promise<void>): Promise<void> {
    // Wait in four steps: a single timer would expire as soon as a frozen tab resumes.
    for (let i = 0; i < 4; i++) if (this.#isStalled || (await settlesWithin(WAIT_MS / 4, work))) return;
    if (this.#isStalled) return;
    this.#isStalled = true;
    void work.then(() => (this.#isStalled = false));
    this.#warn('IndexedDB has not answered for two seconds');
  }

  #warn(cause: string): void {
    this.#parts.onError(new MemoirError('LogRefused', `a reload may lose the client's waiting commands: ${cause}`));
  }
}

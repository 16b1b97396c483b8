import {
  equalPlain,
  freezePlain,
  MemoirError,
  messageOf,
  type CoreStoreOptions,
  type Tables,
} from '../../../core/facade.js';
import type { Selection } from '../../../query/facade.js';
import { Rejection } from '../../../commands/rejection.js';
import { HAS_ROWS } from '../../protocol/sync.js';
import type { ClientCommands } from '../queue/client-commands.js';
import type { CommandQueue, QueuedCommand } from '../queue/command-queue.js';
import { LocalStore, type ServerRows, type SyncedQueries } from './local-store.js';
import { NeedsServer } from './local-transaction.js';
import { includes, type ServerState, type Subscribed } from './server-state.js';

export interface ReplicaParts {
  readonly options: CoreStoreOptions<Tables> & { readonly onError: (error: unknown) => void };
  readonly queue: CommandQueue;
  readonly commands: ClientCommands;
  /** Undefined if the query cannot be read. */
  readonly selectionOf: (query: Subscribed) => Selection | undefined;
}

/** What a client shows: a state of the server, and on top of it the commands that this state lacks. */
export class ClientReplica {
  state: ServerState | undefined;
  /** How many times the server has replaced all rows, as after a change of access rights or of lineage. */
  wholeStates = 0;
  /** The local store is replaced when other fields become hidden. */
  local: LocalStore;
  readonly #parts: ReplicaParts;
  /** The commands that were run on the present rows of the server. */
  #shown: QueuedCommand[] = [];
  /** Why the last run of a command has had no effect. */
  readonly #reasons = new WeakMap<QueuedCommand, string>();
  readonly #tracked = new Set<ServerRows>();

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
    this.local = new LocalStore(parts.options, {});
  }

  serverRows(): ServerRows {
    return this.local.serverRows();
  }

  /** Why a command takes effect only when the server has run it, if that is so. */
  needsServer(command: QueuedCommand): string | undefined {
    return this.#reasons.get(command);
  }

  /** Returns a map that gets the present version of each row that the server changes from now on. */
  trackChanges(): ServerRows {
    const rows: ServerRows = new Map();
    this.#tracked.add(rows);
    return rows;
  }

  stopTracking(rows: ServerRows): void {
    this.#tracked.delete(rows);
  }

  /** How many of the shown commands would run again on another state of the server. */
  rerunsOn(state: ServerState): number {
    return this.#shown.filter((command) => includes(state, command) !== true).length;
  }

  /** Moves to another state of the server. @param isWhole true if `rows` replace all that the client holds */
  advance(state: ServerState, rows: ServerRows, isWhole: boolean): void {
    let { local } = this;
    for (const result of Object.values(state.results)) if (!Object.isFrozen(result)) freezePlain(result, true);
    const dropped = isWhole
      ? Array.from(local.serverRows(), ([id, one]) => [id, { ...one, row: undefined }] as const)
      : [];
    let changed = dropped.length === 0 ? rows : new Map([...dropped, ...rows]);
    for (const old of this.#tracked)
      for (const [id, one] of changed) if (!old.has(id)) old.set(id, local.serverRow(one));
    if (!equalPlain(state.hidden, local.hidden)) {
      changed = new Map([...local.serverRows(), ...changed]);
      local = new LocalStore(this.#parts.options, state.hidden);
    }
    // Also rerun the commands if the synced queries have changed, since that changes which rows they can read.
    const isRerun = local !== this.local || changed.size > 0 || state.served !== this.state?.served;
    local.store.together(() => {
      if (isRerun) local.rewind(changed);
      if (isRerun) this.#shown = [];
      if (local !== this.local) this.local.rewind(new Map());
      this.local = local;
      this.state = state;
      if (isWhole) this.wholeStates++;
      this.#parts.queue.dropLost(state.position);
      this.showCommands();
    });
  }

  /** Deletes the server's state with its rows. The commands that have no outcome stay. */
  deleteRows(): void {
    // No state that includes the accepted commands may ever arrive.
    this.#parts.queue.settle(() => true);
    if (this.state !== undefined) {
      this.state = undefined;
      this.local.rewind(new Map());
      this.local = new LocalStore(this.#parts.options, this.local.hidden);
      this.#shown = [];
    }
    this.showCommands();
  }

  /** Applies the most recently queued command optimistically. */
  showNew(command: QueuedCommand): void {
    this.#shown.push(command);
    this.#applyOptimistic(command);
  }

  /** Dry-runs a handler with an adapted `tx` and input, and rolls it back. Returns the error that ended the run. */
  tryOut(command: QueuedCommand, adaptTx: (tx: object) => object, adaptInput: (input: unknown) => unknown): unknown {
    const body = (tx: object): never => {
      this.#parts.commands.run(command, adaptTx(tx), adaptInput);
      throw new Error('the trial has ended');
    };
    try {
      return this.local.applyOptimistic(body, command.at, this.syncedQueries);
    } catch (error) {
      return error;
    }
  }

  /** Call after commands were answered, or have come from other tabs. */
  showCommands(): void {
    const { queue } = this.#parts;
    queue.settle((command) => includes(this.state, command) === true);
    // A state that does not mention this tab predates it, and so cannot include this tab's commands.
    const isIncluded = (command: QueuedCommand) => includes(this.state, command) ?? !queue.isOwn(command);
    const due = queue.all.filter((command) => !isIncluded(command));
    const canContinue = this.#shown.every((command, i) => command === due[i]);
    this.local.store.together(() => {
      if (!canContinue) this.local.rewind(new Map());
      for (const command of due.slice(canContinue ? this.#shown.length : 0)) this.#applyOptimistic(command);
    });
    this.#shown = due;
  }

  /** If a command fails here, it has no effect, and is still sent: only the server refuses commands. */
  #applyOptimistic(command: QueuedCommand): void {
    const { commands, options } = this.#parts;
    try {
      this.local.applyOptimistic((tx) => commands.run(command, tx), command.at, this.syncedQueries);
      this.#reasons.delete(command);
    } catch (error) {
      const reason = error instanceof NeedsServer ? error.message : `it fails on the client: ${messageOf(error)}`;
      const isExpected = error instanceof NeedsServer || error instanceof Rejection || error instanceof MemoirError;
      // Defer `onError`: it may call the client, which is in the middle of an update.
      if (!isExpected && reason !== this.#reasons.get(command)) queueMicrotask(() => options.onError(error));
      this.#reasons.set(command, reason);
    }
  }

  readonly syncedQueries = (): SyncedQueries => {
    const { subscriptions = [], served = [], stream } = this.state ?? {};
    const selections = subscriptions.flatMap((one, i) => (served[i] === 'rows' && this.#parts.selectionOf(one)) || []);
    // A state that memoir 0.3 has stored has no `stream`, and only one row for each filter.
    return { selections, rowsPerHasFilter: stream === undefined ? 1 : HAS_ROWS };
  };
}

import type { CoreStore, CoreStoreOptions, Tables } from '../entries/core.js';
import { equalPlain } from '../entries/internal.js';
import type { CommandQueue, QueuedCommand } from './command-queue.js';
import { LocalStore, type ServerRows } from './local-store.js';
import { includes, queriesWithRows, type ServerState } from './server-state.js';

/** Runs the handler of a command. */
export type RunCommand = (command: QueuedCommand, tx: object) => unknown;

/** What a client shows: a state of the server, and on top of it the commands that this state lacks. */
export class ClientReplica {
  state: ServerState | undefined;
  readonly #options: CoreStoreOptions<Tables>;
  readonly #queue: CommandQueue;
  readonly #run: RunCommand;
  #local: LocalStore;
  /** The commands that were run on the present rows of the server. */
  #shown: QueuedCommand[] = [];

  constructor(options: CoreStoreOptions<Tables>, queue: CommandQueue, run: RunCommand) {
    this.#options = options;
    this.#queue = queue;
    this.#run = run;
    this.#local = new LocalStore(options, {});
  }

  /** It is replaced when other fields become hidden. */
  get store(): CoreStore<Tables> {
    return this.#local.store;
  }

  serverRows(): ServerRows {
    return this.#local.serverRows();
  }

  /** Moves to another state of the server. @param isWhole true if `rows` replace all that the client holds */
  advance(state: ServerState, rows: ServerRows, isWhole: boolean): void {
    let local = this.#local;
    let changed = rows;
    if (!equalPlain(state.hidden, local.hidden)) {
      if (!isWhole) changed = new Map([...local.serverRows(), ...rows]);
      local = new LocalStore(this.#options, state.hidden);
    } else if (isWhole) {
      const dropped = Array.from(local.serverRows(), ([id, one]) => [id, { ...one, row: undefined }] as const);
      changed = new Map([...dropped, ...rows]);
    }
    // Commands can read more when further queries are synced.
    const isRerun = local !== this.#local || changed.size > 0 || state.subscriptions !== this.state?.subscriptions;
    local.store.together(() => {
      if (isRerun) local.rewind(changed);
      if (isRerun) this.#shown = [];
      this.#local = local;
      this.state = state;
      // A restore can take commands back. Only a state that arrives after their outcome shows that.
      this.#queue.settle(({ acceptedAt }) => acceptedAt!.lineage !== state.position.lineage);
      this.showCommands();
    });
  }

  /** Call for the command that was added last. */
  showNew(command: QueuedCommand): void {
    this.#shown.push(command);
    this.#local.show((tx) => this.#run(command, tx), queriesWithRows(this.state));
  }

  /** Call after commands were answered or adopted. */
  showCommands(): void {
    const { client } = this.#queue;
    this.#queue.settle((command) => includes(this.state, command, client) === true);
    const due = this.#queue.all.filter((command) => includes(this.state, command, client) === false);
    const canContinue = this.#shown.every((command, i) => command === due[i]);
    const synced = queriesWithRows(this.state);
    this.store.together(() => {
      if (!canContinue) this.#local.rewind(new Map());
      for (const command of due.slice(canContinue ? this.#shown.length : 0))
        this.#local.show((tx) => this.#run(command, tx), synced);
    });
    this.#shown = due;
  }
}

import type { AnswerOf, CallAnswer, Commands, InputOf } from '../commands/command-types.js';
import type { EventSchemas, NoEvents, Tables } from '../core/facade.js';
import type { CheckableStore, ForkMethod, ReadableStore } from '../store/facade.js';

/** An entry of the replicated log. */
export interface Entry {
  /** Position in the replicated log. Indexes strictly increase; gaps are normal. */
  readonly index: number;
  readonly term: number;
  /** A command, encoded with `encode`. */
  readonly data: Uint8Array;
}

/** The outcome of an entry. It is the same on every node. */
export type Answer<A> =
  | {
      readonly status: 'accepted';
      readonly index: number;
      readonly offset: number;
      readonly value: A;
      /**
       * Set if an earlier entry has run the command. The `value`, `index` and `offset` are those of that entry. If it
       * ran under the rules of memoir 0.14 or earlier, `index` and `offset` are those of the retry.
       */
      readonly repeated?: true;
      readonly call?: CallAnswer;
    }
  /** The command threw, and its writes were undone. */
  | {
      readonly status: 'rejected';
      readonly index: number;
      readonly offset: number;
      /** The code of the `Rejection` or `MemoirError` that was thrown; `CommandFailed` for any other error. */
      readonly code: string;
      readonly message: string;
      /** The data of the `Rejection`. */
      readonly data?: unknown;
      /** The `userMessage` of the `Rejection`. */
      readonly userMessage?: string;
      /** Set if an earlier entry has run the command, and was rejected. `index` and `offset` are as described above. */
      readonly repeated?: true;
      readonly call?: CallAnswer;
    }
  /**
   * The entry is invalid, and `onInvalid` is `skip`; the log has recorded definitions, but not this command; or the
   * entry of a timer or of the setup is out of date.
   */
  | { readonly status: 'skipped'; readonly index: number; readonly offset: number; readonly message: string }
  /** The entry had already been applied. */
  | { readonly status: 'repeated'; readonly index: number };

/** A consistent snapshot of a state machine. Later entries can be applied while it is written. */
export interface FsmSnapshot {
  /** The index of the newest entry in the snapshot. */
  readonly index: number;
  readonly term: number;
  /** The bytes, in chunks. Can be called once. */
  persist(): AsyncIterable<Uint8Array>;
  /** Frees the history that the snapshot holds. Must be called even if it was not persisted. */
  release(): void;
}

/** Options of `Fsm.encode`. */
export interface EncodeOptions {
  /**
   * The time that the handler sees, in ms since 1970. Default: the current time.
   *
   * If a machine's clock is ahead, so that an entry is dated a day in the future, rows do not expire and timers do not
   * fire until that day has passed.
   */
  readonly at?: number;
  /**
   * Makes the command run once, however often it is proposed. Within `retention.idMs`, a further entry with this id
   * gets the first outcome, or `Conflict` if it has another command or input. At `outcomeBytesMax`, `encode` refuses a
   * new id with `HistoryFull`. Needs `sessionTables()`. Default: none.
   *
   * For a retry, propose the same bytes. A second `encode` runs the input's schema again, whose defaults may differ. An
   * id remembers only results, Rejections and refused writes; after any other error, a retry runs the command again.
   * `apply` never refuses an id for `outcomeBytesMax`.
   */
  readonly id?: string | undefined;
}

/** Options of `Fsm.waitFor` and `Fsm.waitForTimer`. */
export interface WaitOptions {
  /** Cancels the wait, which then rejects with `WaitAborted`. */
  readonly signal?: AbortSignal;
}

/** Options of `Fsm.setupEntries`. */
export interface SetupOptions {
  /** The time of the entries, in ms since 1970. Default: the current time. */
  readonly at?: number;
  /**
   * Begins with an entry that switches a state of an earlier version of memoir to the current rules, permanently.
   * Default: false.
   *
   * Under the rules of 0.14, machines do not compare their state hashes, a command cannot read its own events in a
   * projection with `sources`, and a fold can get copies of an unchanged value in `before` and `after`. A parked timer
   * stores the message of its error, and scheduling a repeating timer again can move it, or fail. Under the rules of
   * 0.13, a command cannot read its own events in any projection, and `durable.scan` passes on copies of its states.
   *
   * Under the rules of 0.12 and earlier, in addition, `undefined` in a patch clears the field, a command can modify a
   * Date or read a projection that lacks its writes, and impure commands run in production mode. For a cluster with the
   * rules of 0.12, the same call also records the definitions, so its machines are compared only from then on.
   */
  readonly upgrade?: boolean;
  /**
   * Replaces the recorded definitions by this machine's. Restore a snapshot of the newest entry first: the entry is
   * skipped unless it directly follows `appliedIndex`. Every machine halts at it, even with equal definitions, unless
   * it has just restored a snapshot of that index, and has the same state as this one. Default: false.
   *
   * To deploy new definitions through a snapshot:
   *
   * 1. Stop proposing commands, and take a snapshot of a machine that has applied all entries.
   * 2. Restore the snapshot on a machine with the new definitions. If the rows do not fit, `restore` fails, and the
   *    cluster is unchanged.
   * 3. On the machine with the new definitions, call `setupEntries({ redefine: true })`, and propose the entries that
   *    it returns. If another entry was committed since the snapshot, `apply` returns the status `skipped` for the
   *    first of them, and you must begin again at step 1.
   * 4. Each machine with the old definitions stops applying entries when it reaches the `redefine` entry. Take a
   *    snapshot of that halted machine, restart the machine with the new definitions, and restore the snapshot. If the
   *    machine halts again, restore a snapshot of the machine from step 2.
   *
   * Pass this option only during such a deploy, never in the `setupEntries()` call that each new leader makes.
   *
   * After the deploy, a new machine must start from a snapshot that was taken after the `redefine` entry.
   */
  readonly redefine?: boolean;
}

/** Options of `Fsm.restoreBackup`. */
export interface FsmBackupOptions {
  /** The lineage of the new cluster: the same on every machine, and one that no cluster has had. */
  readonly lineage: string;
}

/** Options of `Fsm.watch`. */
export interface WatchOptions extends WaitOptions {
  /** The `index` of the caller's last answer. Default: none, so `watch` answers immediately. */
  readonly since?: number | undefined;
  /** The `lineage` of that answer. Default: none, so `since` is taken as an index of the current lineage. */
  readonly lineage?: string | undefined;
  /** After this time, in ms, the query returns the current result; `Infinity` waits forever. Default: 10,000. */
  readonly timeoutMs?: number;
}

/** The result of a blocking query, and where it was read. Pass `index` as the next `since`, along with `lineage`. */
export interface Watched<A> {
  readonly index: number;
  /**
   * The history that `index` belongs to. It is the same on all members that are up to date. Machines of `createFsm`
   * without the option `lineage` answer `'unnamed'` until they load a backup, since their `store.lineage` differs.
   * So does every machine while it is empty.
   */
  readonly lineage: string;
  readonly value: A;
}

/** The methods that a consensus library, such as Raft, calls. Write adapters against it; {@link Fsm} implements it. */
export interface StateMachine {
  /** The index of the newest applied entry. Deliver the entries after it. */
  readonly appliedIndex: number;
  /** Applies an entry and returns its answer. An entry at or below `appliedIndex` has no effect. */
  apply(entry: Entry): unknown;
  /** Applies several entries and returns their answers. The result is the same as with one `apply` for each. */
  applyBatch(entries: readonly Entry[]): readonly unknown[];
  /** Takes a snapshot of the current state, to be written while later entries are applied. */
  snapshot(): FsmSnapshot;
  /** Replaces the state with that of a snapshot. */
  restore(source: Uint8Array): Promise<void>;
  /** A hash of the state: equal on machines with equal state. */
  stateHash(): string;
  close(): void;
}

/** A deterministic state machine for a replicated log: nodes that apply the same entries have the same state. */
export interface Fsm<S extends Tables, C extends Commands<S, E>, E extends EventSchemas = NoEvents> extends Disposable {
  /**
   * The read-only store: views, indexes, live queries, streams and history. In a handler, `now`, `read` and `lastBatch`
   * are safe; `stats`, `holders` and `batchOf` halt the machine, and other calls do if this node lacks any batch.
   */
  readonly store: CheckableStore<S, E, false> & ForkMethod<S, E>;
  /** The index of the newest entry that was applied or restored; 0 if there is none. */
  readonly appliedIndex: number;
  /**
   * Encodes a command as the `data` of an entry, which you then propose to the cluster. The bytes include the
   * machine's `appliedIndex` and state hash, which `apply` compares, so equal inputs and times give equal bytes only
   * until the next entry or restore. The bytes stay valid, however late or often you propose them. An empty machine
   * encodes for the current rules, so let it catch up first: see `SetupOptions.upgrade`.
   *
   * `encode` always writes the newest version of a command's input. So when you add a version, upgrade the machines
   * that encode commands last.
   *
   * @throws `RowInvalid` if the input does not match the command's codec; `OptionInvalid`; `SchemaIncompatible` if
   *   the machine's definitions differ from the recorded ones
   */
  encode<N extends keyof C & string>(name: N, input: InputOf<C[N]>, options?: EncodeOptions): Uint8Array;
  /**
   * Returns encoded commands that write this node's definitions, limits and `streamsAsState` to the log, so that all
   * nodes apply them from the same entry on; there are none if the log already has them. They are followed by commands
   * with the events that this node still has from before their streams became state. Propose each command, and wait
   * until this node has applied it before you take the next. The limits are `rowBytesMax`, `batchChangesMax`,
   * `batchBytesMax`, `strict`, and the `limits` of the store and its tables. If no node has the first events of a
   * stream, truncate it at its `floor`, or give `decideOn` a saved state.
   *
   * A machine whose definitions differ from the recorded ones halts. New commands, input versions, tables without
   * references and indexes that are not unique do not count until an entry uses them. Functions are not compared.
   *
   * The record has digests of the tables, indexes, references, event types, projections and command inputs, and of the
   * options `codec`, `idWindow` and `streamsAsState`. The digests cover the checks and constant defaults in the schemas
   * of tables and events, such as `.max(9)`, the order of fields and checks, the option `fields`, and the options of
   * `memoir/folds`. A new version of a schema library counts as a change if it changes a built-in pattern, such as that
   * of `z.email()`. A machine calls a default of Zod to see whether it is constant.
   *
   * If a schema computes a value at startup, as in `.max(new Date())` or `.default(Date.now)`, each machine has a
   * different schema, and stops applying entries. Set times in the command's handler instead, from `tx.at`.
   *
   * The digests do not cover handlers, upcasts, refinements, transforms, the checks of io-ts, `.catch()` of Zod,
   * computed defaults, folds with their `where` and `select`, migration steps, the callbacks of indexes, or the checks
   * of a command's input, which run only in `encode`. So a changed fold needs a new `version`. For libraries other than
   * Zod and Valibot, they cover only what the JSON Schema says without `$ref`.
   *
   * You can roll an addition back until an entry has used it. The record keeps such an addition, so it can return in
   * another form only under a new name, or with `redefine`. Use a new table only in new commands: a machine halts if an
   * older command writes to a table that is not recorded, and machines diverge if an older command begins to write to a
   * recorded table that some of them lack. Adding `sessionTables()` to a running cluster needs `redefine`.
   *
   * @throws `SchemaIncompatible` if this machine's definitions differ, unless you pass `redefine`
   */
  setupEntries(options?: SetupOptions): Iterable<Uint8Array>;
  /**
   * Resolves when a timer is due by the clock of this process. The leader then proposes `timerEntries()`.
   * @throws (rejects) `WaitAborted`, `StoreClosed`, and the error that halted the machine
   */
  waitForTimer(options?: WaitOptions): Promise<void>;
  /**
   * Returns encoded commands that fire the first due timers, up to 256. Propose them in this order. One that is
   * proposed twice, or whose timer has changed since, is skipped. If this node cannot read a timer's event, all nodes
   * park the timer; if only another node cannot, that one halts. Only this node calls the functions of `repeats`.
   * @param options `at`: the time by which they are due, in ms since 1970. Default: the current time
   */
  timerEntries(options?: { readonly at?: number }): readonly Uint8Array[];
  /**
   * Applies an entry as one batch, even if its command is rejected. An entry at or below `appliedIndex` has no effect,
   * unless its term shows that it is from another log: then it cannot be applied.
   *
   * In a command or a fold, the clock stands at the entry's time, and `Math.random` is the same on every machine.
   * After `EntryInvalid` or `ImpureFold`, deploy corrected code, and restore a snapshot; with the reason `NodeLocal`, a
   * later one from another machine. If all machines halt at one entry, deploy a handler that rejects that `index`.
   * `HistoryFull` is not a halt: close what `store.holders()` lists, and retry.
   *
   * A machine halts with the reason `StateDiffers` if the entry's proposer had another state hash at its applied index.
   * Either can be wrong. To continue with the state of a halted machine, restore its snapshot with `stateHash: false`,
   * apply the rest of the log, and restore a snapshot of the result on every machine.
   *
   * Handlers, the codecs and upcasts of their inputs, and folds throw `ImpureFold` for `fetch`, timers, promises and
   * `crypto`, including `randomUUID`, `randomBytes`, `randomInt` and `randomFillSync` of `node:crypto`. That check
   * misses variables outside the tables, the time zone, other imported functions, and references that were taken
   * earlier, as in `const { now } = Date`.
   *
   * @throws `EntryInvalid` if the entry cannot be applied, needs history that this node lacks, follows a record of
   *   other definitions, or has another state hash, and `ImpureFold`: both halt the machine; `HistoryFull`, after which
   *   the same entry can be applied again once history has been released; `OptionInvalid` during a restore
   */
  apply(entry: Entry): Answer<AnswerOf<C>>;
  /**
   * Applies entries in order and returns their answers. Subscribers of the store are notified at the end.
   * @throws the errors of `apply`; the entries before the failed one stay applied
   */
  applyBatch(entries: readonly Entry[]): readonly Answer<AnswerOf<C>>[];
  /**
   * Takes a snapshot of the current state, in constant time.
   * @throws `SchemaIncompatible` if the machine has restored a snapshot of other definitions, and not yet replaced them
   */
  snapshot(): FsmSnapshot;
  /**
   * Replaces the whole state with that of a snapshot, which is verified first: an invalid one changes nothing. Streams
   * with markers and live queries of the store continue, and its `lineage` becomes that of the snapshot. Projections
   * that the snapshot lacks, or has in another version, are built from its rows. No entry can be applied meanwhile.
   *
   * If `createFsm` got a `lineage`, the snapshot must have it, or descend from it, as after `restoreBackup`. A table
   * with rows, and a field with values, must be defined, converted, or listed in `drop`. Under the rules of memoir 0.12
   * and earlier, which `SetupOptions.upgrade` replaces, any lineage is accepted, and what the machine lacks is dropped
   * with a warning.
   *
   * @throws (rejects) `Damaged`; `FormatUnknown`, also if the snapshot is not one of a state machine;
   *   `LineageChanged`; `SchemaIncompatible`; `ProjectionStale` if such a projection is built from the log, and
   *   `skipBackfill` does not name it; `ImpureFold` for an impure migration step; `OptionInvalid` during another
   *   restore
   */
  restore(source: Uint8Array | AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Starts a new cluster from a snapshot of another one. Follow these steps:
   *
   * 1. Stop the cluster, and delete its replicated log and all its snapshots, except the snapshot that you want to
   *    restore.
   * 2. On every machine, call `restoreBackup` with the same snapshot and the same new lineage.
   * 3. Before any command, the leader proposes each entry of `setupEntries()` to the new replicated log. A machine that
   *    has not loaded the backup halts at those entries, so it cannot continue with a different state.
   *
   * Readers and clients start again, because their positions have the old lineage. `appliedIndex` becomes 0, so the new
   * log can begin at any index and term.
   *
   * The new cluster can have other definitions, which its first `setupEntries()` record. An index that your program has
   * kept means nothing in the new log. The state records its earlier lineages, so `createFsm` can keep its option
   * `lineage`; for the backup of an unrelated cluster, pass the new lineage to `createFsm` too.
   *
   * A machine that starts without a snapshot of the new cluster must load the same backup again. With
   * `stateHash: false`, only the lineage and the offset of the backups are compared.
   *
   * @throws (rejects) `OptionInvalid` if the backup or this machine has had the lineage; the errors of `restore`
   */
  restoreBackup(source: Uint8Array | AsyncIterable<Uint8Array>, options: FsmBackupOptions): Promise<void>;
  /** The offset of an index's batch, or of the last batch before it if there is a gap. @throws `OffsetCompacted` */
  offsetOf(index: number): number;
  /** The index of the batch at an offset. @throws `OffsetCompacted`, `OffsetInFuture` */
  indexOf(offset: number): number;
  /**
   * Resolves once an index has been applied, for example to read one's own writes.
   * @throws (rejects) `WaitAborted`, `StoreClosed`, `OffsetInvalid`, and the error that halted the machine
   */
  waitFor(index: number, options?: WaitOptions): Promise<void>;
  /**
   * A blocking query, as in Consul: resolves as soon as the result differs from that at `since`, or when the time is
   * up. Begin without `since`, to get the current result immediately. Then pass the `index` and the `lineage` of each
   * answer to the next call, on any machine.
   *
   * If `since` has not been applied yet, it waits for that first, and rejects with `LogRefused` when the time is up.
   * Without `lineage`, it cannot tell a lag from a restore, so it then answers from its own, older state.
   *
   * Indexes start again after `restoreBackup`, so a caller with another `lineage` is answered immediately. Only an
   * empty machine waits for `since` first, because it has yet to get the state of its cluster. As in Consul, a watch
   * can also resolve early with the same result, for example if the state at `since` is gone.
   *
   * @throws (rejects) `WaitAborted`, `StoreClosed`, `OffsetInvalid`, and what the query throws; while it waits for an
   *   index, also the error that halted the machine
   */
  watch<A>(query: (view: ReturnType<ReadableStore<S, E>['now']>) => A, options?: WatchOptions): Promise<Watched<A>>;
  /** A hash of the state at an index, equal on all nodes. @throws `OffsetCompacted` */
  stateHash(index?: number): string;
  /** Closes the store, and ends its streams, live queries and waits. */
  close(): void;
}

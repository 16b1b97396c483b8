import { isLongName, nameTooLong } from '../codecs/values/input-limits.js';
import type { Engine } from '../engine/tables/engine.js';
import { protectTable } from '../engine/views/protected-table.js';
import { INSPECT } from '../engine/views/summary.js';
import { tablesSummary, UntypedTableReader } from '../engine/views/table-reader.js';
import type { AnyChange, AnyEvent, Meta } from '../log/batch.js';
import type { StreamScan } from '../log/history/archive.js';
import { isReserved, RESERVED_PREFIX } from '../log/system-catalog/sequences.js';
import { checkOptions, MemoirError, showOutline } from '../platform/errors.js';
import { stackFull } from '../platform/runtime/stack-guard.js';
import type { Warn } from '../platform/warnings.js';
import { heapRefusal, nextCheck, UNGUARDED_BYTES, WRITE_BYTES } from './heap-guard.js';
import type { LazyWrites } from './lazy-writes.js';
import { CheckedReader } from './reads/checked-reader.js';
import { STALE_READS, type StaleReads } from './reads/read-stale.js';
import { seededRandom } from './seeded-random.js';
import type { BatchEvents, EarlyFolds, FoldingBody, TransactionHooks } from './transaction-hooks.js';
import { changeOf } from './writes/row-change.js';
import { UntypedTableWriter } from './writes/table-writer.js';
import type { ConstraintChecks, Limits, RowHooks, WriteContext, WriteSettings } from './writes/write-context.js';
import type { CallerSettings } from '../log/batches/defensive-copies.js';
import { RULES_VERSION } from './rules-version.js';

type BodyHook = 'rows' | 'checkTable' | 'checkBodyRead' | 'checkDerivedRead' | 'openEarlyFolds' | 'openEvents';

/** Gives a transaction the old events of a stream, for a caller that can load them and run the transaction again. */
export interface StreamLoader {
  scanOf(tx: OpenTransaction, stream: string): StreamScan;
}

/** The key by which a `tx` tells whether it was aborted for lack of old events, also to another copy of memoir. */
export const LACKS_EVENTS = Symbol.for('memoir.lacksEvents');

export interface TransactionStart {
  readonly engine: Engine;
  readonly settings: WriteSettings & CallerSettings;
  readonly sequences: ReadonlyMap<string, number>;
  /** Undefined if the transaction only writes rows. */
  readonly hooks: Partial<Pick<TransactionHooks<OpenTransaction>, BodyHook>> | undefined;
  readonly lineage: string;
  /** The offset that the batch will have. */
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
}

/** A running transaction. It reads the head including its own writes. Its body gets a `PublicTransaction`. */
export class OpenTransaction implements WriteContext, FoldingBody<OpenTransaction> {
  readonly version = Infinity;
  /** Set while the body runs, if a hook watches what it reads. */
  readSet: WriteContext['readSet'];
  readonly lineage: string;
  offset: number;
  at: number;
  id: string | undefined;
  meta: Meta;
  readonly engine: Engine;
  readonly settings: WriteSettings & CallerSettings;
  isUnsampled = false;
  readonly guards: WriteContext['guards'];
  readonly readOnlyDates: boolean;
  readonly updateCopy: WriteContext['updateCopy'];
  readonly rulesVersion: number;
  rules: WriteContext['rules'];
  limits: Limits;
  /** The new values of sequences that this transaction has changed. */
  changedSequences: Map<string, number> | undefined;
  indexesRead: WriteContext['indexesRead'];
  /** Undefined until `openEvents` is called. */
  batchEvents: BatchEvents | undefined;
  readonly rowHooks: RowHooks | undefined;
  hidden: WriteContext['hidden'];
  constraintChecks: ConstraintChecks = 'statements';
  readonly violations: MemoirError[] = [];
  bytes = 0;
  changes = 0;
  statements = 0;
  /** The count and size of the `beforeBody` hook's writes. Limits ignore them, and they cause no batch on their own. */
  housekeeping: { readonly writes: number; readonly bytes: number } | undefined;
  /** Set by the `beforeBody` hook, until the body has ended. */
  lazyWrites: LazyWrites | undefined;
  /** Set by `openOf`. Internal code that calls it, such as undo, can read any state without using a table of `tx`. */
  isUnwrapped = false;
  allowsStaleReads = false;
  isErasure = false;
  /** The value that the body has read from `store.head`. It is the same throughout. */
  seenHead: number | undefined;
  /** Set if the caller of the transaction loads the events that are not in memory. */
  streamLoader: StreamLoader | undefined;
  /** True if that loader has aborted the transaction. */
  lacksEvents = false;
  #abortReason: MemoirError | undefined;
  readonly #sequences: ReadonlyMap<string, number>;
  readonly #hooks: TransactionStart['hooks'];
  /** The writer that was used last. `#writers` is created for the second one: most transactions write one table. */
  #writer: UntypedTableWriter | undefined;
  #writerName: string | undefined;
  #writers: Map<string, UntypedTableWriter> | undefined;
  #readers: Map<string, UntypedTableReader> | undefined;
  #checkedReaders: Map<string, CheckedReader> | undefined;
  /** The number of writes before the current body. Set by `beginNextBody`. */
  #earlierWrites: number | undefined;
  /** The types that the current body has emitted, among the first `count` events of the batch. */
  #emitted: { readonly types: Set<string>; count: number } | undefined;
  #earlyFolds: EarlyFolds | undefined;
  /** The version of the engine before the first of those folds. */
  #unfoldedVersion: number | undefined;
  #random: (() => number) | undefined;
  #open = true;
  /** The estimated memory of what the transaction has added, the number of those writes, and the next size to check. */
  #addedBytes = 0;
  #added = 0;
  #checkAt = UNGUARDED_BYTES;

  constructor(start: TransactionStart) {
    const { engine, settings, sequences, hooks, lineage, offset, at, id, meta } = start;
    this.engine = engine;
    this.settings = settings;
    this.limits = settings;
    this.guards = settings.rules;
    this.readOnlyDates = settings.rules.readOnlyDates;
    this.updateCopy = settings.rules.updateCopy;
    this.rulesVersion = settings.rules.version;
    this.rules = settings.rules;
    this.#sequences = sequences;
    this.#hooks = hooks;
    this.rowHooks = hooks?.rows;
    this.meta = meta;
    this.lineage = lineage;
    this.offset = offset;
    this.at = at;
    this.id = id;
  }

  get filterRows(): number {
    return this.engine.filterRows;
  }

  get warn(): Warn {
    return this.engine.warn;
  }

  snapshotVersion(): number {
    return this.engine.captureVersion();
  }

  assertOpen(): void {
    if (this.#open) return;
    const { abortReason } = this;
    if (abortReason !== undefined) throw abortReason;
    throw new MemoirError('TransactionEnded', 'the transaction has ended: use `tx` only inside its body');
  }

  /** Begins again, for a batch that a build does not sample. The transaction must have ended. */
  reopen({ offset, at, id, meta }: Pick<TransactionStart, 'offset' | 'at' | 'id' | 'meta'>): this {
    this.offset = offset;
    this.at = at;
    this.id = id;
    this.meta = meta;
    this.bytes = this.changes = this.statements = 0;
    // A fold may cache what it has read by the identity of a table of `tx`, so each batch gets new ones.
    this.#abortReason = this.#writer = this.#writers = this.#readers = undefined;
    if (this.violations.length > 0) this.violations.length = 0;
    this.isUnsampled = this.#open = true;
    return this;
  }

  end(): void {
    this.#open = false;
    this.lazyWrites = undefined;
    this.undoEarlyFolds();
  }

  abort(cause: unknown): MemoirError {
    return this.abortWith(this.#abortReason ?? stackFull(cause));
  }

  /** Makes the transaction fail, whatever its body throws or returns. Returns the first reason that it was given. */
  abortWith(reason: MemoirError): MemoirError {
    this.#open = false;
    this.#abortReason ??= reason;
    return this.#abortReason;
  }

  /**
   * Set if a statement overflowed the stack or a read missed old events, even if the body caught the error: the
   * transaction must be rolled back. A statement with no stack left to report the overflow is detected by `statements`
   * staying above 0.
   */
  get abortReason(): MemoirError | undefined {
    return this.statements > 0 ? this.abort(undefined) : this.#abortReason;
  }

  chargeHeap(bytes: number): void {
    this.#added++;
    this.#addedBytes += WRITE_BYTES + bytes;
    if (this.#addedBytes >= this.#checkAt) this.#checkHeap();
  }

  #checkHeap(): void {
    const { settings, rules, limits } = this;
    // Only the program can split its work. Folds, erasures and the store's own batches have other rules or limits.
    if (settings.appliesEntries === true || rules !== settings.rules || limits !== settings) return;
    const refusal = heapRefusal(this.#addedBytes, this.#added);
    if (refusal !== undefined) throw this.abortWith(refusal);
    this.#checkAt = nextCheck(this.#addedBytes);
  }

  writer(name: string): UntypedTableWriter {
    if (this.#writer !== undefined && this.#writerName === name) return this.#writer;
    this.lazyWrites?.beforeUse(name);
    if (this.#writer !== undefined) {
      this.#writers ??= new Map();
      this.#writers.set(this.#writerName!, this.#writer);
    }
    this.#writerName = name;
    this.#writer = this.#writers?.get(name) ?? new UntypedTableWriter(this.engine.tables.get(name)!, this);
    return this.#writer;
  }

  /** For tables that this transaction cannot write. */
  reader(name: string): UntypedTableReader {
    this.#readers ??= new Map();
    let reader = this.#readers.get(name);
    if (reader === undefined) {
      this.lazyWrites?.beforeUse(name);
      this.#hooks?.checkTable?.(this, name);
      reader = new UntypedTableReader(this.engine.tables.get(name)!, this);
      this.#readers.set(name, reader);
    }
    return reader;
  }

  /** Like `reader`, for reads by the transaction's body. */
  derivedTable(name: string): UntypedTableReader {
    if (this.#hooks?.checkDerivedRead === undefined) return this.reader(name);
    this.#checkedReaders ??= new Map();
    let reader = this.#checkedReaders.get(name);
    if (reader === undefined) {
      this.lazyWrites?.beforeUse(name);
      this.#hooks.checkTable?.(this, name);
      this.#hooks.checkBodyRead?.(name);
      reader = new CheckedReader(this.engine.tables.get(name)!, this);
      this.#checkedReaders.set(name, reader);
    }
    return reader;
  }

  checkRead(table: string): UntypedTableReader | undefined {
    if (this.allowsStaleReads) return this.#earlyFolds?.hasFolded(table) === true ? this.#unfolded(table) : undefined;
    if (this.batchEvents !== undefined) this.#earlyFolds ??= this.#hooks?.openEarlyFolds?.(this);
    if (this.#earlyFolds?.catchUp(table) !== true) this.checkInputUnchanged(table);
    return undefined;
  }

  /** Throws if the body has written input of a derived table. */
  checkInputUnchanged(table: string): void {
    if (this.engine.savepoint > 0 || this.batchEvents !== undefined) this.#hooks?.checkDerivedRead?.(table, this);
  }

  foldEarly(fold: (tx: OpenTransaction) => void): void {
    const { engine, bytes, changes, lazyWrites, violations } = this;
    const refused = violations.length;
    this.#unfoldedVersion ??= engine.captureVersion();
    this.lazyWrites = undefined;
    try {
      engine.provisionally(() => fold(this));
    } finally {
      this.bytes = bytes;
      this.changes = changes;
      this.lazyWrites = lazyWrites;
      if (violations.length > refused) violations.length = refused;
    }
  }

  foldedTable(name: string): UntypedTableReader {
    return this.writer(name);
  }

  sourceTable(name: string): UntypedTableReader {
    return this.reader(name);
  }

  earlierChanges(): readonly AnyChange[] {
    return (this.#earlierWrites ?? this.housekeeping?.writes ?? 0) > 0 ? this.engine.changes(changeOf) : [];
  }

  /** Call when a body has returned. @throws `OptionInvalid` if it has outdated a projection that it has read */
  checkEarlyFolds(): void {
    this.#earlyFolds?.checkSources();
  }

  /** Call before the folds that write the batch. */
  undoEarlyFolds(): void {
    if (this.#unfoldedVersion === undefined) return;
    const folds = this.#earlyFolds!;
    this.#unfoldedVersion = this.#earlyFolds = undefined;
    this.engine.undoProvisional();
    folds.end();
  }

  #unfolded(table: string): UntypedTableReader {
    const { offset, lineage, filterRows, rulesVersion, guards } = this;
    const version = this.#unfoldedVersion!;
    const state = { version, snapshotVersion: () => version, assertOpen: () => this.assertOpen(), readSet: undefined };
    const context = { ...state, offset, lineage, filterRows, rulesVersion, guards };
    return new UntypedTableReader(this.engine.tables.get(table)!, context);
  }

  /** False if the body has used no table, stream or sequence, so that its outcome is the same in every state. */
  get hasUsedState(): boolean {
    const used = this.#writer ?? this.#readers ?? this.#checkedReaders ?? this.batchEvents ?? this.changedSequences;
    return used !== undefined || this.isUnwrapped;
  }

  /** True if the body has left nothing to commit. @param changes the number of net changes, with the housekeeping */
  isEmpty(changes: number): boolean {
    const hasChanges = changes > 0 && this.engine.savepoint !== this.housekeeping?.writes;
    return !hasChanges && this.changedSequences === undefined && this.batchEvents?.isEmpty !== false;
  }

  /** True if the body has written to a table. */
  hasWritten(table: string): boolean {
    const from = this.#earlierWrites ?? this.housekeeping?.writes ?? 0;
    return this.engine.hasWritten(table, Math.max(from, this.lazyWrites?.endFor(table) ?? 0));
  }

  /** True if the body has emitted an event of this type. It looks at each event once, however often it is called. */
  hasEmitted(type: string): boolean {
    const { events } = this;
    if (events === undefined) return false;
    this.#emitted ??= { types: new Set(), count: 0 };
    const emitted = this.#emitted;
    for (; emitted.count < events.length; emitted.count++) emitted.types.add(events[emitted.count]!.type);
    return emitted.types.has(type);
  }

  /** For a dry run of several transactions in one: the limits and the checks of reads apply to each body separately. */
  beginNextBody(): void {
    this.checkEarlyFolds();
    this.bytes = 0;
    this.changes = 0;
    this.#earlierWrites = this.engine.savepoint;
    this.#emitted = { types: new Set(), count: this.events?.length ?? 0 };
  }

  /** The sequences before this transaction. */
  get storedSequences(): ReadonlyMap<string, number> {
    return this.#sequences;
  }

  /** Sets a reserved sequence, unless it has this value already. */
  setSequence(name: string, value: number): void {
    if (this.#sequences.get(name) !== value) this.recordSequence(name, value);
  }

  /** Adds a reserved sequence to the batch. */
  recordSequence(name: string, value: number): void {
    this.changedSequences ??= new Map();
    this.changedSequences.set(name, value);
  }

  nextId(name: string, options?: unknown): number {
    this.assertOpen();
    if (typeof name !== 'string' || name === '' || !name.isWellFormed() || isReserved(name)) {
      throw new MemoirError(
        'OptionInvalid',
        `nextId needs the name of a sequence, which must not begin with "${RESERVED_PREFIX}", got ${showOutline(name)}`,
      );
    }
    const last = this.changedSequences?.get(name) ?? this.#sequences.get(name) ?? 0;
    if (isLongName(name) && last === 0 && this.guards.version >= 1) throw nameTooLong('name', name);
    const next = options === undefined ? last + 1 : Math.max(last + 1, lowestId(options));
    if (next > Number.MAX_SAFE_INTEGER)
      throw new MemoirError('OptionInvalid', `the sequence ${name} has no numbers after ${last}`);
    if (this.changedSequences?.has(name) !== true) this.#chargeSequence(name);
    this.recordSequence(name, next);
    return next;
  }

  /** @throws `BatchTooLarge` */
  #chargeSequence(name: string): void {
    const actual = (this.changedSequences?.size ?? 0) + 1;
    const limit = this.limits.batchChangesMax;
    if (actual > limit && this.rulesVersion >= 2) {
      const problem = `the transaction uses ${actual} sequences, and batchChangesMax is ${limit}`;
      throw new MemoirError('BatchTooLarge', `${problem}: split it, or raise the limit`, { limit, actual });
    }
    this.chargeHeap(name.length);
  }

  /** The events of the batch so far; undefined if there are none. */
  get events(): readonly AnyEvent[] | undefined {
    const list = this.batchEvents?.list;
    return list === undefined || list.length === 0 ? undefined : list;
  }

  /** Requires the hook `openEvents` to be set. */
  openEvents(): BatchEvents {
    this.batchEvents ??= this.#hooks!.openEvents!(this);
    return this.batchEvents;
  }

  random(): number {
    this.assertOpen();
    this.#random ??= seededRandom(`${this.offset}:${this.at}:${this.id ?? ''}`);
    return this.#random();
  }
}

function lowestId(options: unknown): number {
  checkOptions('nextId', options, ['atLeast']);
  const { atLeast = 1 } = options as { readonly atLeast?: unknown };
  if (typeof atLeast === 'number' && Number.isSafeInteger(atLeast)) return atLeast;
  throw new MemoirError('OptionInvalid', `atLeast must be a whole number, got ${showOutline(atLeast)}`, {
    path: 'atLeast',
  });
}

/** The `tx` that a body gets: a getter per table, and what else is public of a transaction. */
export class PublicTransaction {
  readonly #tx: OpenTransaction;

  constructor(tx: OpenTransaction) {
    this.#tx = tx;
  }

  /**
   * The `OpenTransaction` behind the `tx` of a body.
   *
   * @param access `indirect` if the caller uses the program's tables only after `lazyWrites.beforeUse`
   */
  static openOf(tx: PublicTransaction, access?: 'indirect'): OpenTransaction {
    if (access === undefined) tx.#tx.lazyWrites?.beforeUse();
    tx.#tx.isUnwrapped = true;
    return tx.#tx;
  }

  static hasUsedState(tx: PublicTransaction): boolean {
    return tx.#tx.hasUsedState;
  }

  [INSPECT](): object {
    return tablesSummary('Transaction', this, () => this.#tx);
  }

  get [LACKS_EVENTS](): boolean {
    return this.#tx.lacksEvents;
  }

  get [RULES_VERSION](): number {
    return this.#tx.rulesVersion;
  }

  get [STALE_READS](): StaleReads {
    return this.#tx;
  }

  get at(): number {
    return this.#tx.at;
  }

  nextId(name: string, options?: unknown): number {
    return this.#tx.nextId(name, options);
  }

  random(): number {
    return this.#tx.random();
  }

  /**
   * Makes a subclass with these tables.
   *
   * @param names tables that can be written
   * @param derived tables that can only be read
   */
  static withTables(names: readonly string[], derived: readonly string[]): typeof PublicTransaction {
    class StoreTransaction extends this {}
    const { prototype } = StoreTransaction;
    for (const name of names) {
      Object.defineProperty(prototype, name, {
        get(this: PublicTransaction): UntypedTableReader {
          return protectTable(this.#tx.writer(name));
        },
        enumerable: true,
      });
    }
    for (const name of derived) {
      Object.defineProperty(prototype, name, {
        get(this: PublicTransaction): UntypedTableReader {
          return protectTable(this.#tx.derivedTable(name));
        },
        enumerable: true,
        configurable: true,
      });
    }
    return StoreTransaction;
  }
}

import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import { protect } from '../../codecs/values/protect.js';
import { tupleOf, type AnyBatch, type AnyChange, type AnyEvent } from '../../log/batch.js';
import type { AnyFold, ProjectionDefinition } from './definition/projection.js';
import type { FoldedBatch } from './definition/projection-types.js';
import { withProtectedTables } from '../../projections/queries/protected-table.js';
import type { UntypedTableReader } from '../../projections/queries/table-reader.js';
import { purely } from '../../platform/purity-guard.js';
import { ignoreRejection, isThenable } from '../../platform/promises.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { seededRandom } from '../../txn/seeded-random.js';
import { dependencySequence, versionSequence } from '../../txn/metadata/reserved-sequences.js';
import { DependencyRecord, MIXED, type DependencySources } from './build/dependency-record.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';
import type { OpenTransaction } from '../../txn/transaction.js';

/** The `tx` that a fold gets: a getter per table, and what else is the same whenever the batch is folded. */
class FoldContext {
  readonly #tx: OpenTransaction;
  readonly #projection: string;
  #random: (() => number) | undefined;

  constructor(tx: OpenTransaction, projection: string) {
    this.#tx = tx;
    this.#projection = projection;
  }

  get at(): number {
    return this.#tx.at;
  }

  random(): number {
    this.#tx.assertOpen();
    const { offset, at, id } = this.#tx;
    this.#random ??= seededRandom(`${offset}:${at}:${id ?? ''}:${this.#projection}`);
    return this.#random();
  }

  /** A subclass with the projection's own tables, to write, and its sources, to read. */
  static of({ tables, sources }: ProjectionDefinition, onRead: () => void): typeof FoldContext {
    class ProjectionFold extends FoldContext {}
    for (const name of tables.keys()) {
      Object.defineProperty(ProjectionFold.prototype, name, {
        get(this: FoldContext): UntypedTableWriter {
          return this.#tx.writer(name);
        },
      });
    }
    for (const name of sources.keys()) {
      Object.defineProperty(ProjectionFold.prototype, name, {
        get(this: FoldContext): UntypedTableReader {
          onRead();
          return this.#tx.reader(name);
        },
      });
    }
    return ProjectionFold;
  }
}

interface Runnable {
  readonly definition: ProjectionDefinition;
  readonly Context: typeof FoldContext;
  /** What errors call a fold of it. */
  readonly label: string;
  readonly versionSequence: string;
  readonly record: DependencyRecord;
  /** The indexes that its folds have read so far. */
  readonly indexesRead: Set<IndexDefinition>;
}

export interface ProjectorSettings extends DependencySources {
  /** Runs folds with impure globals such as `Date.now` disabled. */
  readonly development: boolean;
  /** Folds every n-th batch twice and compares the results; 0 for never. */
  readonly purityCheckEvery: number;
}

/** Marks the batch that replaced a projection, until that batch is in the log. */
interface Replacement {
  readonly offset: number;
  readonly before: readonly Runnable[];
}

/** Updates the tables of projections within each transaction. */
export class Projector {
  readonly #settings: ProjectorSettings;
  readonly #onRead: () => void;
  #all: readonly Runnable[];
  readonly #suspended = new Set<string>();
  /** The projections whose stored tables are kept although their record differs, until a batch has the new one. */
  readonly #adopted = new Set<string>();
  /** Ascending by offset. */
  #replacements: readonly Replacement[] = [];

  /**
   * @param projections sorted so that each comes after those whose tables it reads
   * @param onRead called before a fold reads a source
   */
  constructor(
    projections: readonly ProjectionDefinition[],
    settings: ProjectorSettings,
    onRead: () => void = () => {},
  ) {
    this.#settings = settings;
    this.#onRead = onRead;
    this.#all = projections.map((one) => runnable(one, settings, onRead));
  }

  get definitions(): readonly ProjectionDefinition[] {
    return this.#all.map(({ definition }) => definition);
  }

  has(projection: string): boolean {
    return this.#all.some(({ definition }) => definition.name === projection);
  }

  /**
   * Replaces all projections from a batch on.
   *
   * @param offset the batch that contains the rows of the new ones
   * @param head the newest batch in the log; replacements up to it are final
   * @returns a function that undoes this, if the batch is not made
   */
  replace(projections: readonly ProjectionDefinition[], offset: number, head: number): () => void {
    const before = this.#all;
    const pending = this.#replacements.filter((one) => one.offset > head);
    this.#replacements = [...pending, { offset, before }];
    this.#all = projections.map(
      (one) => before.find(({ definition }) => definition === one) ?? runnable(one, this.#settings, this.#onRead),
    );
    return () => {
      [this.#all, this.#replacements] = [before, pending];
    };
  }

  /** The projections at an offset, without later replacements. */
  definitionsAt(head: number): readonly ProjectionDefinition[] {
    return this.#allAt(head).map(({ definition }) => definition);
  }

  /** Undoes the replacements after an offset, because their batches were discarded. */
  goBack(head: number): void {
    [this.#all, this.#replacements] = [this.#allAt(head), []];
  }

  #allAt(head: number): readonly Runnable[] {
    return this.#replacements.find(({ offset }) => offset > head)?.before ?? this.#all;
  }

  /** Stops folding for a projection whose tables are stale, until `resume`. */
  suspend(name: string): void {
    this.#suspended.add(name);
  }

  resume(name: string): void {
    this.#suspended.delete(name);
  }

  /** Keeps the stored tables of a projection although its dependencies have changed. The next batch records that. */
  adopt(name: string): void {
    this.#adopted.add(name);
  }

  /** True if a projection was suspended or adopted, and no batch has recorded its dependencies since. */
  isHandled(name: string): boolean {
    return this.#suspended.has(name) || this.#adopted.has(name);
  }

  /** The name of a projection that reads an index. */
  readerOf(table: string, index: IndexDefinition): string | undefined {
    const reads = ({ definition, indexesRead }: Runnable): boolean =>
      indexesRead.has(index) || definition.indexes.some((one) => one.table === table && one.plan.name === index.name);
    return this.#all.find(reads)?.definition.name;
  }

  /**
   * Folds changes and events of a transaction.
   *
   * @returns the given changes, followed by those of projections
   * @throws `ProjectionFailed`, `ImpureFold`
   */
  fold(tx: OpenTransaction, own: readonly AnyChange[], events: readonly AnyEvent[]): readonly AnyChange[] {
    const { engine, offset } = tx;
    const { purityCheckEvery } = this.#settings;
    const { savepoint } = engine;
    const { bytes, changes: count } = tx;
    const changes = this.#fold(tx, own, events);
    if (purityCheckEvery === 0 || offset % purityCheckEvery !== 0) return changes;
    engine.rollback(savepoint);
    [tx.bytes, tx.changes] = [bytes, count];
    const again = this.#fold(tx, own, events);
    if (!equalPlain(changes, again)) throw notRepeatable(offset, changes, again);
    return again;
  }

  /** Folds changes into one projection, and not into those that read its tables. */
  foldInto(name: string, tx: OpenTransaction, changes: readonly AnyChange[]): void {
    const one = this.#all.find(({ definition }) => definition.name === name)!;
    if (!this.#suspended.has(name)) foldOne(one, tx, changes, []);
  }

  #fold(tx: OpenTransaction, own: readonly AnyChange[], events: readonly AnyEvent[]): readonly AnyChange[] {
    const { engine } = tx;
    let changes = own;
    for (const one of this.#all) {
      if (this.#suspended.has(one.definition.name)) continue;
      const { savepoint } = engine;
      tx.indexesRead = one.indexesRead;
      if (this.#settings.development) foldGuarded(one, tx, changes, events);
      else foldOne(one, tx, changes, events);
      tx.indexesRead = undefined;
      if (engine.savepoint > savepoint) changes = changes.concat(engine.changes(changeOf, savepoint));
    }
    return changes;
  }

  /**
   * Records the versions and dependencies of the projections in the state, if they differ from what it has.
   *
   * @param rebuilt the projection whose rebuilt tables the transaction writes
   */
  recordVersions(tx: OpenTransaction, rebuilt?: string): void {
    for (const one of this.#all) {
      const { name, version } = one.definition;
      const isSuspended = this.#suspended.has(name);
      // Recorded even if it is the same: it says that this batch has the rebuilt tables.
      if (name === rebuilt) tx.recordSequence(one.versionSequence, version);
      else if (!isSuspended) tx.setSequence(one.versionSequence, version);
      if (name === rebuilt || (!isSuspended && this.#fitsState(one, tx.storedSequences)))
        for (const [sequence, value] of one.record.entries) tx.setSequence(sequence, value);
      else tx.setSequence(dependencySequence(name, 'definitions'), MIXED);
    }
  }

  /** False if another process on the same log has folded with other definitions. */
  #fitsState(
    { definition, record, versionSequence: sequence }: Runnable,
    stored: ReadonlyMap<string, number>,
  ): boolean {
    const { name, version } = definition;
    if (record.changeSince(stored) !== undefined) return this.#adopted.has(name);
    if (this.#adopted.size > 0) this.#adopted.delete(name);
    return (stored.get(sequence) ?? version) === version;
  }

  /** The projections whose tables are missing from a state, or were made with other folds or dependencies. */
  stale(sequences: ReadonlyMap<string, number>): readonly ProjectionDefinition[] {
    const isStale = ({ definition, record, versionSequence: sequence }: Runnable): boolean =>
      sequences.get(sequence) !== definition.version || record.changeSince(sequences) !== undefined;
    return this.#all.filter(isStale).map(({ definition }) => definition);
  }
}

function runnable(definition: ProjectionDefinition, settings: ProjectorSettings, onRead: () => void): Runnable {
  const Context = FoldContext.of(definition, onRead);
  const names = [...definition.tables.keys(), ...definition.sources.keys()];
  return {
    definition,
    Context: settings.development ? withProtectedTables(Context, names) : Context,
    label: `a fold of ${definition.name}`,
    versionSequence: versionSequence(definition.name),
    record: new DependencyRecord(definition, settings),
    indexesRead: new Set(),
  };
}

function foldGuarded(
  one: Runnable,
  tx: OpenTransaction,
  changes: readonly AnyChange[],
  events: readonly AnyEvent[],
): void {
  try {
    purely(one.label, () => foldOne(one, tx, changes, events));
  } catch (cause) {
    if (!isImpure(cause) || cause.projection !== undefined) throw cause;
    throw impure(`${cause.message}, in batch ${tx.offset}`, one.definition.name, tx.offset);
  }
}

function foldOne(
  { definition, Context }: Runnable,
  tx: OpenTransaction,
  changes: readonly AnyChange[],
  events: readonly AnyEvent[],
): void {
  let context: FoldContext | undefined;
  const { offset, at, id, meta, development } = tx;
  const batch = { offset, at, id, meta: development ? protect(cloneData(meta)) : meta };
  for (const change of changes) {
    const fold = definition.changes.get(change.table);
    if (fold === undefined) continue;
    context ??= new Context(tx, definition.name);
    run(definition, fold, context, development ? protect(change) : change, batch);
  }
  for (const event of events) {
    const fold = definition.events.get(event.type);
    if (fold === undefined) continue;
    context ??= new Context(tx, definition.name);
    run(definition, fold, context, development ? protect(event) : event, batch);
  }
}

function run(
  { name }: ProjectionDefinition,
  fold: AnyFold,
  context: FoldContext,
  item: AnyChange | AnyEvent,
  batch: FoldedBatch,
): void {
  try {
    const returned = fold(context as never, item as never, batch);
    if (isThenable(returned)) throw asyncFold(name, returned, batch);
  } catch (cause) {
    throw isImpure(cause) ? cause : failed(name, item, batch, cause);
  }
}

function failed(
  projection: string,
  item: AnyChange | AnyEvent,
  { offset }: Pick<AnyBatch, 'offset'>,
  cause: unknown,
): MemoirError {
  const isChange = 'table' in item;
  const what = isChange ? `the ${item.kind} of ${item.table} ${show(item.key)}` : `the event ${item.type}`;
  const because = messageOf(cause);
  return new MemoirError('ProjectionFailed', `${projection} cannot fold ${what} in batch ${offset}: ${because}`, {
    projection,
    offset,
    ...(isChange ? { table: item.table, key: tupleOf(item.key) } : { event: item.type }),
    cause,
  });
}

function asyncFold(
  projection: string,
  returned: PromiseLike<unknown>,
  { offset }: Pick<AnyBatch, 'offset'>,
): MemoirError {
  // The rest of the fold will reject, because `tx` has ended by then.
  ignoreRejection(returned);
  const message = `a fold of ${projection} must be synchronous, but returned a promise, in batch ${offset}`;
  return impure(message, projection, offset);
}

function isImpure(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'ImpureFold';
}

function impure(message: string, projection: string, offset: number): MemoirError {
  return new MemoirError('ImpureFold', message, { projection, offset });
}

function notRepeatable(offset: number, first: readonly AnyChange[], second: readonly AnyChange[]): MemoirError {
  const at = first.findIndex((change, i) => !equalPlain(change, second[i]));
  const { table, key } = first[at] ?? second[first.length]!;
  return new MemoirError(
    'ImpureFold',
    `folding batch ${offset} twice gave different rows, for example ${table} ${show(key)}: a fold must not keep ` +
      'state of its own or depend on an undefined order',
    { table, offset },
  );
}

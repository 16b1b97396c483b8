import {
  messageOf,
  type Batch,
  type Events,
  type FollowingOptions,
  type FollowingStore,
  type MemoirError,
  type RowChange,
  type Tables,
} from 'memoir';
import {
  offsetAtTime,
  runSteps,
  settled,
  systemTable,
  watchedDefinitions,
  workOnPast,
  type ReadRestrictions,
} from 'memoir/internal';
import type { ReadableLog } from 'memoir/log';

import { loadDefinitions, OWN_LIBRARY, type Definitions, type Library } from './definitions.js';
import { EXIT, Failure } from '../failure.js';
import { locate, type DataOptions } from './locate.js';
import { MissingSteps } from './missing-steps.js';
import { definitionsToRead, type Contents, type ReadablePlan, type StoredLog } from './stored-log.js';
import { ReadProgress } from '../output/read-progress.js';
import { parseSchema, type Row, type StoreSchema, type TableSchema } from './schema.js';
import { storedSchema } from './stored-schema.js';
import { ProjectionHistory } from './projection-history.js';
import { recomputedTables } from './recomputed-tables.js';
import { gapsIn, incompleteError, isStaleError, staleError, type DefinedOwners, type Gap } from './stale-tables.js';
import { printable, type Terminal } from '../output/terminal.js';
import { startOfDay, timeOf } from '../options/time.js';

export type AnyBatch = Batch<Tables, Events>;

/** The batches of a shared log that a following store keeps in memory, where they are quick to step through. */
const RECENT_BATCHES = 1000;

interface SourceOptions extends DataOptions {
  /** Reads the rows that each release wrote, even if the definitions recompute the past. */
  readonly recorded?: boolean;
  /** Shows data even if they need a `migrate` step that the definitions lack. */
  readonly asStored?: boolean;
}

interface BatchOptions {
  /** Default: the oldest batch. */
  readonly from?: number;
  readonly follow?: boolean;
  /** Leaves out the changes of other tables. */
  readonly tables?: ReadRestrictions['onlyTables'];
}

interface Reading {
  readonly library: Library;
  readonly definitions: Definitions;
  readonly missingSteps: MissingSteps;
}

/** A log to read, with the definitions to read it by: those that it has stored, or the program's. */
export class Source {
  readonly stored: StoredLog;
  readonly summary: Contents;
  readonly schema: StoreSchema;
  /** The tables whose states do not follow from `batches`, and have no gaps. */
  readonly recomputed: readonly string[];
  readonly missingSteps: MissingSteps;
  readonly #terminal: Terminal;
  readonly #library: Library;
  readonly #definitions: Definitions;
  /** Empty without the program's definitions. */
  readonly #owners: DefinedOwners;
  readonly #history = new ProjectionHistory();
  readonly #warnedOf = new Set<string>();
  #gaps: readonly Gap[] = [];

  private constructor(
    terminal: Terminal,
    stored: StoredLog,
    summary: Contents,
    { library, definitions, missingSteps }: Reading,
    owners: DefinedOwners = new Map(),
  ) {
    this.stored = stored;
    this.summary = summary;
    this.missingSteps = missingSteps;
    this.#terminal = terminal;
    this.#library = library;
    this.#definitions = definitions;
    this.#owners = owners;
    const recomputed = recomputedTables(definitions);
    this.recomputed = Object.keys(recomputed);
    const described = { ...definitions, tables: { ...definitions.tables, ...recomputed } };
    const { tables, events } = parseSchema(library.memoir.describeSchema(described));
    missingSteps.noteDefinitions({ tables, events });
    this.schema = { tables: [...tables, ...derivedTables(summary, tables)], events };
  }

  static async open(terminal: Terminal, data: string, options: SourceOptions): Promise<Source> {
    const stored = await locate(data, options);
    const summary = await stored.inspect();
    if (summary.schemas.length === 0) throw new Failure(EXIT.unreadable, `${stored.label} has no batches yet`);
    const missingSteps = new MissingSteps(summary, stored.ofSet, options.asStored === true);
    if (options.definitions !== undefined) {
      const program = await loadDefinitions(options.definitions);
      const exported = definitionsToRead(program, stored);
      const definitions = options.recorded === true ? { ...exported, projectionPast: 'recorded' as const } : exported;
      return new Source(terminal, stored, summary, { ...program, definitions, missingSteps }, ownersIn(definitions));
    }
    const definitions = watchedDefinitions(summary.schemas, missingSteps.note);
    return new Source(terminal, stored, summary, { library: OWN_LIBRARY, definitions, missingSteps });
  }

  /** The schema of a table. Fails with the names of all tables if there is none. */
  table(name: string): TableSchema {
    const { tables } = this.schema;
    const found = tables.find((table) => table.name === name);
    if (found !== undefined) return found;
    throw new Failure(
      EXIT.usage,
      `${this.stored.label} has no table ${name}: it has ${tables.map((one) => one.name).join(', ') || 'none'}`,
    );
  }

  async *batches({ from, follow = false, tables }: BatchOptions = {}): AsyncGenerator<AnyBatch, void, undefined> {
    // Other reads end with the process: part of an answer would look like all of it.
    const log = { ...(await this.#log(!follow)), onlyTables: tables };
    const options = {
      ...this.#definitions,
      log,
      follow,
      ...(follow && { signal: this.#terminal.signal }),
      ...(from !== undefined && { from }),
    };
    for await (const batch of this.#library.memoir.readLog(options)) yield batch;
  }

  /** Calls `use` with the state of some tables after a batch; by default, after the newest. */
  async view<A>(tables: readonly string[], at: number | undefined, use: (view: object) => Promise<A>): Promise<A> {
    const offset = at ?? this.summary.head;
    await this.findGaps(tables, offset, offset);
    for (const table of tables) this.checkTable(table, offset);
    return this.reading((store) => {
      const preloaded = tables.filter((table) => Object.hasOwn(store.stats().tables, table));
      // An erasure begins the work again, but `use` prints, and must run only once.
      let used: Promise<A> | undefined;
      const work = (view: object) => {
        this.missingSteps.check(tables);
        return settled((used ??= use(view)));
      };
      return runSteps(workOnPast(store, at ?? store.head, work, { label: 'command line', preloaded }));
    }, tables);
  }

  /** Calls `use` with the rows of a table after a batch; by default, after the newest. */
  async rows<A>(table: string, at: number | undefined, use: (rows: Iterable<Row>) => Promise<A>): Promise<A> {
    return this.view([table], at, async (view) => {
      const reader = (view as TablesOfRows)[table];
      if (reader === undefined) throw new Failure(EXIT.usage, `the definitions have no table ${table}`);
      return await use(reader.scan());
    });
  }

  /** All changes of a row from a retained batch on, oldest first. It fails unless the log has them all. */
  async history(table: string, key: unknown, from: number): Promise<readonly RowChange<Row>[]> {
    const { head } = this.summary;
    // With definitions, the store refuses a gap itself.
    if (!this.#owners.has(table)) {
      await this.findGaps([table], from, head);
      const gap = this.#gaps.findLast((one) => one.table === table && one.to >= from && one.isGuess !== true);
      if (gap !== undefined) throw staleError(gap, Math.max(gap.from, from));
    }
    const read = (store: FollowingStore<Tables>) => store.history(table, key, { from });
    const changes = await this.reading(read, [table]);
    this.missingSteps.check([table]);
    return changes as readonly RowChange<Row>[];
  }

  /** The first batch of a range that begins at an offset or a time; by default, 1. It fails unless the log has it. */
  async offsetFrom(point = '1'): Promise<number> {
    const { floor } = this.summary;
    const isOffset = /^\d+$/.test(point);
    const from = isOffset ? Number(point) : (await this.offsetAt(point)) + 1;
    // If the oldest batch is later than a time, deleted ones may have been, too.
    if (floor > 1 && (isOffset ? from < floor : from <= floor)) throw deletedFailure(floor);
    return from;
  }

  /**
   * A store that follows the log.
   *
   * @param batches limits it to this many of the newest batches
   */
  async follow(batches: number | undefined): Promise<FollowingStore<Tables>> {
    await this.updateGaps();
    let newest: { readonly head: number } = this.summary;
    const checkTable: TableCheck = (table, offset, incomplete) => {
      this.checkTable(table, offset, newest.head);
      this.#checkComplete(table, offset, incomplete);
    };
    const log = { ...(await this.#log(true)), checkTable, ...(batches !== undefined && { readsOnlyWindow: true }) };
    const kept = batches === undefined ? withAllHistory(log, RECENT_BATCHES) : { log, keep: { batches } };
    const { tables, events = {} } = this.#definitions;
    const lacksStreams = this.schema.tables.some(
      (one) => systemTable(one)?.role.owner === 'streamsAsState' && !Object.hasOwn(tables, one.name),
    );
    // The option adds the tables of streams. The log has the prefixes.
    const streams = lacksStreams && Object.keys(events).length > 0 && { streamsAsState: [] };
    const store = await this.#openStore({ ...kept, ...streams });
    newest = store;
    return store;
  }

  /** Prepares `checkTable` for some tables in the states between two offsets. */
  async findGaps(tables: readonly string[], from: number, to: number): Promise<void> {
    const unsure = tables.filter((table) => this.#owners.get(table) !== null && !this.recomputed.includes(table));
    if (unsure.length > 0 && (await this.#withEntries((log) => this.#history.mayHaveGaps(log, unsure, from, to))))
      await this.updateGaps();
  }

  /** Prepares `checkTable` for all tables and states, up to the newest batch. */
  async updateGaps(hasProgress = true): Promise<void> {
    const batchAt = async (from: number): Promise<AnyBatch> => {
      for await (const batch of this.batches({ from })) return batch;
      throw new Failure(EXIT.unreadable, `${this.stored.label} has lost the batch ${from} while it was read`);
    };
    await this.#withEntries((log) => this.#history.read(log, batchAt), hasProgress);
    this.#gaps = gapsIn(this.#history.transitions, this.#owners).filter(
      ({ table }) => !this.recomputed.includes(table),
    );
  }

  gapAt(table: string, offset: number): Gap | undefined {
    return this.#gaps.find((gap) => gap.table === table && gap.from <= offset && offset <= gap.to);
  }

  /**
   * Refuses a table of a projection in a state in which it is not up to date. It only warns if that is in doubt, and of
   * the present, whose rows are what is stored.
   *
   * @throws `ProjectionStale`
   */
  checkTable(table: string, offset: number, present = this.summary.head): void {
    const gap = this.gapAt(table, offset);
    if (gap === undefined) return;
    const error = staleError(gap, offset);
    if (gap.isGuess !== true && offset !== present) throw error;
    this.#warnOnce(table, error);
  }

  /** Refuses a projection that an erasure has taken rows from. With definitions, the store does that itself. */
  readonly #checkComplete: TableCheck = (table, offset, incomplete) => {
    if (this.#owners.has(table)) return;
    for (const [projection, first] of incomplete) {
      const isOwn = table === projection || table.startsWith(`${projection}.`);
      const error = incompleteError({ table, projection, isGuess: !isOwn }, offset, first);
      if (isOwn) throw error;
      if (!this.schema.tables.some(({ name }) => name === projection)) this.#warnOnce(table, error);
    }
  };

  #warnOnce(table: string, error: MemoirError): void {
    if (!this.#warnedOf.has(table)) this.#terminal.warn(printable(`memoir: ${error.message}`));
    this.#warnedOf.add(table);
  }

  /** By table: why it cannot be shown in one of some states. For commands that read batches, and no view. */
  async refusals(tables: readonly string[], offsets: readonly number[]): Promise<ReadonlyMap<string, MemoirError>> {
    const refusals = new Map<string, MemoirError>();
    const attempt = async (table: string, check: () => unknown): Promise<void> => {
      try {
        if (!refusals.has(table)) await check();
      } catch (error) {
        if (!isStaleError(error)) throw error;
        refusals.set(table, error);
      }
    };
    for (const offset of offsets) {
      await this.findGaps(tables, offset, offset);
      for (const table of tables) await attempt(table, () => this.checkTable(table, offset));
    }
    // Only a store knows what migrations and erasures mean for a projection.
    const isErased = this.#owners.size === 0 && (await this.#hasErasureAfter(Math.min(...offsets)));
    const derived = tables.filter(
      (table) => (isErased || typeof this.#owners.get(table) === 'string') && !refusals.has(table),
    );
    if (derived.length === 0) return refusals;
    await this.reading(async (store) => {
      for (const table of derived) {
        const touch = (view: object) => settled(void (view as TablesOfRows)[table]);
        for (const offset of offsets)
          await attempt(table, () => runSteps(workOnPast(store, offset, touch, { label: 'command line' })));
      }
    }, derived);
    return refusals;
  }

  #hasErasureAfter(offset: number): Promise<boolean> {
    return this.reading(({ lastErasure }) => lastErasure > offset, []);
  }

  /** The offset that the user means: itself, or that of the last batch until a time. */
  async offsetAt(point: string): Promise<number> {
    if (/^\d+$/.test(point)) return Number(point);
    const time = parseTime(point);
    return this.#withEntries((log) => offsetAtTime(log, time));
  }

  /**
   * Calls `read` with a read-only store, and closes that afterwards.
   *
   * @param onlyTables the tables to load; by default, all
   */
  async reading<A>(
    read: (store: FollowingStore<Tables>) => A | Promise<A>,
    onlyTables?: readonly string[],
  ): Promise<A> {
    const log = { ...(await this.#log(true)), onlyTables, checkTable: this.#checkComplete };
    const store = await this.#openStore(withAllHistory(log, 1));
    try {
      return await read(store);
    } finally {
      await store.close();
    }
  }

  async #withEntries<A>(read: (log: ReadableLog) => Promise<A>, hasProgress = true): Promise<A> {
    const log = await (await this.#log(hasProgress)).follow();
    try {
      return await read(log);
    } finally {
      await log.close();
    }
  }

  async #openStore(options: ReadingOptions): Promise<FollowingStore<Tables>> {
    return this.#library.memoir.openStore({
      ...this.#definitions,
      ...options,
      readOnly: true,
      onError: (error: unknown) => this.#terminal.warn(`memoir: ${messageOf(error)}`),
    });
  }

  #log(hasProgress: boolean): Promise<ReadablePlan> {
    const { bytes } = new ReadProgress(this.#terminal, `reading ${this.stored.label}`, this.summary.bytes);
    return this.stored.toRead(this.#library, hasProgress ? bytes : undefined);
  }
}

/** @param first where the rest begins */
export function deletedFailure(floor: number, first = floor): Failure {
  return new Failure(EXIT.usage, `the log has deleted the batches before ${floor}: for the rest, add --from ${first}`);
}

type TableCheck = NonNullable<ReadRestrictions['checkTable']>;
type ReadingOptions = Pick<FollowingOptions<Tables>, 'log' | 'keep' | 'retain' | 'streamsAsState'>;

/** On a shared log, a store first loads all batches that it keeps in memory. Reads of the past do not need them. */
function withAllHistory(log: ReadablePlan, batches: number): ReadingOptions {
  return 'join' in log ? { log, keep: { batches }, retain: 'all' } : { log };
}

type TablesOfRows = Readonly<Record<string, { scan(): Iterable<Row> } | undefined>>;

function ownersIn({ tables, projections = [] }: Definitions): DefinedOwners {
  return new Map<string, string | null>([
    ...Object.keys(tables).map((table) => [table, null] as const),
    ...projections.flatMap(({ name, tables: own }) => Object.keys(own).map((table) => [table, name] as const)),
  ]);
}

/** The tables of projections, which a program's own definitions describe only in the files. */
function derivedTables(summary: Contents, known: readonly TableSchema[]): readonly TableSchema[] {
  return storedSchema(summary.schemas).tables.filter(({ name }) => !known.some((table) => table.name === name));
}

export function parseTime(text: string): number {
  const time = startOfDay(text) ?? timeOf(text);
  if (!Number.isNaN(time)) return time;
  throw new Failure(EXIT.usage, `${text} is neither an offset nor a time: write 42, or 2026-03-01T10:30`);
}

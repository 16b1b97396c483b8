import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { compareStrings } from '../../codecs/keys/key.js';
import type { AnyChange } from '../../log/batch.js';
import { isStackFull } from '../../platform/runtime/stack-guard.js';
import type { Engine } from '../../engine/tables/engine.js';
import { LazyWrites } from '../../txn/lazy-writes.js';
import { NO_OPTIONS, type AnyBody, type TransactionRunner } from '../../txn/transaction-runner.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { deleteRows } from '../../txn/writes/write-row.js';
import { findBacklog, ROWS_MAX, type Backlog, type BacklogParts } from './backlog.js';
import { ExpiringTable } from './expiring-table.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { ExpiryClock, type ExpiryClockParts } from './expiry-clock.js';
import { expiryIndexName } from './expiry-index.js';
import { stuckRowError, StuckRowGuard, type StuckRow } from './stuck-rows.js';

export interface ExpirerParts extends ExpiryClockParts, BacklogParts {
  readonly transactions: TransactionRunner;
  /** With `transactions`, no timer runs: only the next transaction deletes expired rows, as of its own time. */
  readonly expiry: 'timer' | 'transactions';
  /** True if the running transaction comes near one of the `limits`. */
  readonly isNearLimit: () => boolean;
}

/** A batch that only deletes expired rows ends at `ROWS_MAX` changes, or at this size in bytes. */
const BYTES_MAX = 2 ** 20;

/** The body of a transaction that only deletes expired rows. */
const NO_BODY: AnyBody = () => undefined;

/** Decides whether a backlog stays, given the tables that it affects. */
type MayLeave = (affected: ReadonlySet<string>) => boolean;

const LEAVE_ANY: MayLeave = () => true;

/**
 * Deletes rows that have expired, within transactions.
 *
 * For `expect` and `transactAsync`, a backlog of expired rows is deleted before the transaction's function runs, so
 * that the outcome does not depend on whether the timer was quicker.
 *
 * memoir deletes expired rows instead of hiding them from readers. With hidden rows, every read and every unique index
 * would have to check the time, and subscribers would never learn that a row has expired. The price of deleting is that
 * reads outside a transaction show an expired row until its deletion has committed.
 */
export class Expirer {
  readonly #parts: ExpirerParts;
  /** Sorted by name, whatever the order of the definitions: it determines the order of changes in batches. */
  #tables: readonly ExpiringTable[] = [];
  #clock: ExpiryClock | undefined;
  /** When the next row expired, as of the last call of `next`. */
  #next = Infinity;
  /** Rows that could not be deleted, which has been reported. */
  readonly #reported = new WeakSet<Row>();
  /** The rows that the last attempt could not delete. */
  #stuck: StuckRow[] = [];
  #isPaused = false;
  /** The tables of the portion that `deleteDue` is making. */
  #portionTables: readonly ExpiringTable[] = [];
  /** The deletion of the backlog that the running transaction has found. */
  readonly #lazyWrites = new WeakMap<OpenTransaction, LazyWrites>();
  /** The time of the backlog that the last body needed deleted. That is undone if the body commits nothing. */
  #neededAt: number | undefined;

  constructor(parts: ExpirerParts) {
    this.#parts = parts;
  }

  /** False if no rows can expire, or if the store only applies batches. */
  get isActive(): boolean {
    return this.#tables.length > 0;
  }

  /** True if the last transaction could not delete some expired rows. */
  get hasStuckRows(): boolean {
    return this.#stuck.length > 0;
  }

  /** Starts enforcing the `expires` option of these tables. */
  enforce(definitions: ReadonlyMap<string, TableDefinition>): void {
    const added = [...definitions].flatMap(([name, { expires }]) =>
      expires === undefined ? [] : [new ExpiringTable(name, expiryIndexName(expires))],
    );
    const wasActive = this.isActive;
    this.#tables = [...this.#tables, ...added].sort((a, b) => compareStrings(a.name, b.name));
    if (!this.isActive || wasActive) return;
    const { hooks } = this.#parts.transactions;
    hooks.set('beforeTransaction', 'expiry', (body, expects) => {
      this.#neededAt = undefined;
      if (body === NO_BODY) return undefined;
      if (expects === undefined) return this.deleteDue(this.#rowsMax, Infinity, LEAVE_ANY);
      // Delete all expired rows that the expectations could see.
      return this.deleteDue(0, Infinity, (affected) => !expects(affected));
    });
    hooks.set('beforeBody', 'expiry', (tx, body) => this.expire(tx, body === NO_BODY ? 'portion' : 'exceptBacklog'));
    hooks.add('storeEvents', (tx, changes) => this.#makeRoom(tx, changes));
    hooks.set('afterTransaction', 'expiry', () => this.#deleteNeeded());
  }

  /** Deletes a backlog that would count against a limit, after all other writes. No projection reads its tables. */
  #makeRoom(tx: OpenTransaction, changes: readonly AnyChange[]): readonly AnyChange[] {
    const lazyWrites = this.#lazyWrites.get(tx);
    if (lazyWrites === undefined || !this.#parts.isNearLimit()) return changes;
    const { savepoint } = tx.engine;
    lazyWrites.beforeUse();
    return changes.concat(tx.engine.changes(changeOf, savepoint));
  }

  /** Deletes a backlog for good if a body needed that and committed nothing, or each such body would repeat it. */
  #deleteNeeded(): void {
    const time = this.#neededAt;
    if (time === undefined || this.#countDue(this.#tables, time) <= ROWS_MAX) return;
    this.#parts.transactions.clock.datedAt(Math.floor(time), () => this.deleteDue(ROWS_MAX));
  }

  /**
   * Deletes expired rows in separate batches, until at most `left` remain, apart from a backlog that may stay.
   *
   * @param left how many expired rows may remain
   * @param batches the most batches to make
   * @returns the time as of which the rows were expired; undefined if no rows can expire
   */
  deleteDue(left = 0, batches = Infinity, mayLeave?: MayLeave): number | undefined {
    if (!this.isActive || this.#isPaused) return undefined;
    const { transactions, committer } = this.#parts;
    // After a restore, or at an earlier time, these rows may not be due. Then no transaction runs to reset the list.
    if (this.#stuck.length > 0) this.#stuck = [];
    for (let made = 0; ; made++) {
      const at = transactions.now();
      // `lastAt` can be later than `at`: `now()` reports a clock jump to `onError`, which may commit a transaction.
      if (made === batches) return Math.max(at, committer.lastAt);
      let tables = this.#tables;
      let hasMore = this.#hasMore(tables, left, at);
      const backlog = hasMore && mayLeave !== undefined ? this.#backlogAt(this.timeFor(at)) : undefined;
      if (backlog !== undefined && mayLeave!(backlog.affected)) {
        tables = backlog.others;
        hasMore = this.#hasMore(tables, left, at);
      }
      if (!hasMore) return Math.max(at, committer.lastAt);
      this.#portionTables = tables;
      const { appended } = transactions.run(NO_BODY, NO_OPTIONS) as { readonly appended?: false };
      // The remaining expired rows cannot be deleted.
      if (appended === false) return at;
    }
  }

  /** Runs `work` with expiry suspended, for transactions that must see the same rows as a preceding read. */
  pauseDuring<A>(work: () => A): A {
    this.#isPaused = true;
    try {
      return work();
    } finally {
      this.#isPaused = false;
    }
  }

  /** The most due rows that a transaction deletes in its own batch. */
  get #rowsMax(): number {
    return this.#parts.expiry === 'timer' ? ROWS_MAX : Infinity;
  }

  /** When the next row expires, in ms since 1970; Infinity if none does. */
  next(): number {
    const { engine, expiry } = this.#parts;
    let next = Infinity;
    for (const table of this.#tables) next = Math.min(next, table.next(engine.tables));
    if (this.#next === Infinity && next < Infinity && expiry === 'timer') {
      this.#clock ??= new ExpiryClock(this.#parts, 'No rows expire');
      this.#clock.follow();
    }
    this.#next = next;
    return next;
  }

  /** True if more than `rows` rows are expired for a transaction with the time `at`. */
  #hasMore(tables: readonly ExpiringTable[], rows: number, at: number): boolean {
    if (this.next() > at || rows === Infinity) return false;
    return this.#countDue(tables, this.timeFor(at)) > rows;
  }

  #countDue(tables: readonly ExpiringTable[], time: number): number {
    return tables.reduce((sum, table) => sum + table.count(this.#parts.engine.tables, time), 0);
  }

  #backlogAt(time: number): Backlog | undefined {
    return this.#parts.expiry === 'timer' ? findBacklog(this.#parts, this.#tables, time) : undefined;
  }

  /** Lets rows expire by the present time, after the clock has jumped to it. */
  confirmClock(at: number): void {
    this.#clock?.confirm(at);
  }

  /**
   * Deletes the rows that are due at the time of a transaction. They do not count against its limits.
   *
   * @param extent `portion` stops at enough changes for a batch; `all` leaves a backlog that the body has not needed
   */
  expire(tx: OpenTransaction, extent: 'all' | 'portion' | 'exceptBacklog' = 'all'): void {
    const { engine } = this.#parts;
    // The cached result of `next` is valid as long as the transaction has written nothing.
    if (this.#isPaused) return;
    if (this.#stuck.length > 0) this.#stuck = [];
    if (engine.savepoint === 0 && this.next() > tx.at) return;
    const time = this.timeFor(tx.at);
    const isPortion = extent === 'portion';
    const backlog = extent === 'exceptBacklog' ? this.#backlogAt(time) : undefined;
    const tables = backlog?.others ?? this.#tables.filter(({ name }) => tx.lazyWrites?.isDueFor(name) !== true);
    const bytes = this.#deleteRows(tx, isPortion ? this.#portionTables : tables, time, isPortion);
    tx.housekeeping = { writes: isPortion ? 0 : engine.savepoint, bytes };
    if (backlog === undefined) return;
    tx.lazyWrites = new LazyWrites(tx, backlog, () => {
      this.#neededAt = time;
      return this.#deleteRows(tx, backlog.tables, time, false);
    });
    this.#lazyWrites.set(tx, tx.lazyWrites);
  }

  /** Returns the size of the changes, in bytes. */
  #deleteRows(tx: OpenTransaction, tables: readonly ExpiringTable[], time: number, isPortion: boolean): number {
    const { engine, bytes, changes } = tx;
    const deleted = { bytes: 0, changes: 0 };
    for (const expiring of tables) {
      const table = engine.tables.get(expiring.name)!;
      for (const slot of dueSlots(expiring, table, engine.tables, time)) {
        if (isPortion && (deleted.changes >= ROWS_MAX || deleted.bytes >= BYTES_MAX)) break;
        tx.bytes = 0;
        tx.changes = 0;
        this.#delete(tx, table, slot);
        deleted.bytes += tx.bytes;
        deleted.changes += tx.changes;
      }
    }
    tx.bytes = bytes;
    tx.changes = changes;
    tx.readSet = this.guard(tx.version);
    return deleted.bytes;
  }

  /** A read set that refuses to read the expired rows which could not be deleted; undefined if there are none. */
  guard(version: number): StuckRowGuard | undefined {
    return this.#stuck.length === 0 ? undefined : new StuckRowGuard(this.#stuck, version);
  }

  /** Deletes a row and applies its references' `onDelete`. On failure, the row stays and the transaction continues. */
  #delete(tx: OpenTransaction, table: TableState, slot: number): void {
    const row = table.rows.at(slot)!;
    const key = table.keyOf(row);
    const { savepoint } = tx.engine;
    try {
      deleteRows(tx, table, [key]);
    } catch (cause) {
      if (isStackFull(cause)) throw tx.abort(cause);
      tx.engine.rollback(savepoint);
      tx.bytes = 0;
      tx.changes = 0;
      const stuck = { table, key, row, cause };
      this.#stuck.push(stuck);
      if (this.#reported.has(row)) return;
      this.#reported.add(row);
      this.#parts.onError(stuckRowError(stuck, row));
    }
  }

  /** The expiry cutoff for a transaction with the time `at`. */
  timeFor(at: number): number {
    return this.#clock?.timeFor(at) ?? at;
  }
}

/** The slots of all due rows. The caller deletes each row before it takes the next slot, or leaves it. */
function* dueSlots(
  expiring: ExpiringTable,
  { rows }: TableState,
  tables: Engine['tables'],
  time: number,
): Generator<number> {
  let kept = 0;
  for (;;) {
    const slots = expiring.due(tables, time, kept);
    if (slots.length === 0) return;
    for (const slot of slots) {
      // Skip a row that a cascade has already deleted.
      if (rows.at(slot) === undefined) continue;
      yield slot;
      if (rows.at(slot) !== undefined) kept++;
    }
  }
}

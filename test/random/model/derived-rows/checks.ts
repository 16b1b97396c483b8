import { MemoirError } from '../../../../src/entries/index.js';
import type { Db, Row, Store } from '../harness/store-types.js';
import type { Case } from './cases.js';
import { expectedRows, SEATS_DEFAULT, type Transaction } from './oracle.js';
import {
  FROM_LOG,
  hasRequiredLabel,
  isSameProjection,
  READY_MADE_FROM_ROWS,
  withSources,
  type Name,
  type Release,
} from './releases.js';

export type Past = 'recomputed' | 'recorded';

/** An open store. */
export interface Process {
  readonly store: Store;
  readonly release: Release;
  readonly past: Past;
  /** What `onError` has got since the last check. */
  readonly errors: MemoirError[];
  /** The projections that were repaired when `openStore` resolved. */
  readonly repaired: readonly unknown[];
}

interface Fault {
  readonly kind: 'wrong rows' | 'needless repair' | 'unexpected error' | 'wrong read' | 'refused read';
  readonly text: string;
}

/** A field of `accounts` can return after a release has removed it. */
const EXPECTED_WARNINGS: readonly unknown[] = ['NameSuspicious', 'ProjectionNotRetained'];

/** Compares the stores of one life with the oracle. It collects faults, so that a report shows all of one step. */
export class Checks {
  readonly transactions: Transaction[] = [];
  /** The projections that some deployed release has changed without a new version. */
  readonly forgotten = new Set<Name>();
  readonly faults: Fault[] = [];
  readonly reached = new Set<Case>();
  /** The right rows of each projection under the last writer that had it. */
  readonly #recorded = new Map<Name, { readonly release: Release; readonly rows: readonly Row[] }>();

  reach(name: Case, condition = true): void {
    if (condition) this.reached.add(name);
  }

  checkWriter(writer: Process): void {
    const expected = this.#expectedIn(writer);
    for (const name of writer.release.deployed) {
      this.#recorded.set(name, { release: writer.release, rows: expected[name] });
      const rows = rowsUnlessStale(writer, name);
      const difference = rows === undefined ? 'is refused' : differenceOf(rows, expected[name]);
      if (difference !== undefined && !this.#mayBeWrong(writer, name))
        this.faults.push({ kind: 'wrong rows', text: `${name} ${difference}` });
    }
    this.#noteRepairs(writer);
    this.#checkErrors(writer);
  }

  /** Call when a read-only store has opened, with the log at rest. */
  checkOwnRows(reader: Process, written: Release): void {
    const own = this.#expectedIn(reader);
    // A known limit: a store refuses recorded rows that have its version, but lack a field that it requires.
    const lacksLabel = hasRequiredLabel(reader.release) && written.label !== reader.release.label;
    for (const name of reader.release.deployed) {
      const mayBeRefused = lacksLabel && withSources(name).includes('stock');
      const rows = mayBeRefused ? rowsUnlessStale(reader, name) : rowsOf(reader, name);
      const difference = rows && differenceOf(rows, own[name]);
      if (difference !== undefined) this.faults.push({ kind: 'wrong read', text: `${name} ${difference}` });
    }
    this.reach('forgotten: a read-only store that folds its own rows', reader.repaired.length > 0);
  }

  /** Call after `checkWriter`, when the read-only store has caught up. */
  checkReader(reader: Process, writer: Process): void {
    const own = this.#expectedIn(reader);
    const { past, release } = reader;
    for (const name of release.deployed) {
      const rows = rowsUnlessStale(reader, name);
      const title = `${name} of a ${past} read-only store`;
      if (rows === undefined) {
        if (!mayRefuse(reader, writer.release, name)) this.faults.push({ kind: 'refused read', text: title });
        continue;
      }
      const recorded = (this.#recorded.get(name)?.rows ?? []).map((row) => asReadBy(release, name, row));
      const difference =
        past === 'recorded'
          ? differenceOf(this.#withoutKeptNotes(reader, name, rows), recorded)
          : differenceOf(rows, own[name]);
      if (difference !== undefined) this.faults.push({ kind: 'wrong read', text: `${title} ${difference}` });
      if (differenceOf(recorded, own[name]) === undefined) continue;
      this.reach('recomputed: rows that differ from those of the writer', past === 'recomputed');
      this.reach('recorded: rows that differ from its own definition', past === 'recorded');
    }
    this.#checkErrors(reader);
  }

  /**
   * A fold may throw on the rows of another fold, as `max` does for a value that it has never added. Without the first
   * batches, a changed fold gets no input.
   */
  checkRefusal(writer: Process, error: unknown): void {
    if (!(error instanceof MemoirError)) throw error;
    const keepsRowsApart = error.reason === 'FoldChanged' && writer.store.retainedFrom > 1;
    if (error.code !== 'ProjectionFailed' && !keepsRowsApart) throw error;
    if (!this.#mayBeWrong(writer, error.projection as Name))
      this.faults.push({ kind: 'unexpected error', text: error.message });
  }

  /** A writer without `note` cannot see that field in the rows of `largest`. It may stay there, as in the account. */
  #withoutKeptNotes(reader: Process, name: Name, rows: readonly Row[]): readonly Row[] {
    if (name !== 'largest' || this.#recorded.get(name)?.release.hasNote !== false) return rows;
    const { noteName } = reader.release;
    const notes = new Map(rowsOf(reader, 'accounts').map((account) => [account['id'], account[noteName]]));
    return rows.map((ranked) => {
      const { [noteName]: note, ...row } = ranked['row'] as Row;
      return note === notes.get(row['id']) ? { ...ranked, row } : ranked;
    });
  }

  #expectedIn(process: Process) {
    return expectedRows(process.release, this.transactions, rowsOf(process, 'accounts'));
  }

  /** Wrong or refused rows need a forgotten version, and a log that lacks the batches to repair them. */
  #mayBeWrong({ store }: Process, name: Name): boolean {
    const isUnverifiable =
      store.retainedFrom > 1 && withSources(name).some((one) => !READY_MADE_FROM_ROWS.includes(one));
    this.reach('truncated: wrong rows that no check can find', isUnverifiable && this.#isSuspect(name));
    return isUnverifiable && this.#isSuspect(name);
  }

  #noteRepairs({ store, release, repaired }: Process): void {
    for (const name of release.deployed.filter((one) => repaired.includes(one))) {
      if (store.retainedFrom > 1) this.reach('truncated: a repair of a projection from rows');
      else this.reach(`forgotten: a repair of a projection from ${FROM_LOG.includes(name) ? 'the log' : 'rows'}`);
      const isRead = release.deployed.some((one) => one !== name && withSources(one).includes(name));
      this.reach('forgotten: a repair of a projection that another one reads', isRead);
      this.reach('forgotten: a repair after the rollback', release.forgotten.length === 0);
    }
  }

  #isSuspect(name: Name): boolean {
    return withSources(name).some((one) => this.forgotten.has(one));
  }

  #checkErrors({ errors, store }: Process): void {
    for (const { reason, projection, message } of errors.splice(0)) {
      const lacksBatches = (reason === 'ReaderNotRebuilt' || reason === 'FoldChanged') && store.retainedFrom > 1;
      if (reason === 'ProjectionRepaired' || reason === 'SourceDiffers' || lacksBatches) {
        if (!this.#isSuspect(projection as Name)) this.faults.push({ kind: 'needless repair', text: message });
      } else if (!EXPECTED_WARNINGS.includes(reason))
        this.faults.push({ kind: 'unexpected error', text: `${reason}: ${message}` });
    }
  }
}

/** Only a store with `'recorded'` may throw `ProjectionStale`, and only if the writer does not write its rows. */
function mayRefuse({ release, past }: Process, written: Release, name: Name): boolean {
  if (past !== 'recorded') return false;
  // See `asReadBy`: rows that lack a required field cannot be read.
  if (name === 'lowest' && hasRequiredLabel(release) && release.labelName !== written.labelName) return true;
  return !withSources(name).every((one) => isSameProjection(one, release, written));
}

/**
 * Converts a row that another release has written to the fields of this one. Aliases do not apply to the rows that
 * `topN` nests, so those lack a field that has another name. That is a known limit of the recorded past.
 */
function asReadBy(release: Release, name: Name, written: Row): Row {
  const stock = ({ label, tag, ...row }: Row): Row => ({
    ...row,
    ...(release.label !== 'absent' && { [release.labelName]: label ?? tag }),
  });
  const account = ({ note, remark, seats = SEATS_DEFAULT, ...row }: Row): Row => ({
    ...row,
    ...(release.hasNote && { [release.noteName]: { note, remark }[release.noteName] }),
    ...(release.hasSeats && { seats }),
  });
  const otherName = release.labelName === 'tag' ? 'label' : 'tag';
  if (name === 'stock') return stock(written);
  if (name === 'lowest') return { ...written, row: stock({ ...(written['row'] as Row), [otherName]: undefined }) };
  if (name === 'largest') return { ...written, row: account(written['row'] as Row) };
  if (name === 'bills' && !release.hasNote) return { ...written, note: undefined };
  if (name === 'revenue' && !release.hasMax) return { ...written, max: undefined };
  return written;
}

function rowsOf({ store }: Process, table: string): readonly Row[] {
  return store.read((db) => [...(db as unknown as Db)[table]!.scan()]);
}

function rowsUnlessStale(process: Process, name: Name): readonly Row[] | undefined {
  try {
    return rowsOf(process, name);
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'ProjectionStale') return undefined;
    throw error;
  }
}

/** Ignores the order of rows and fields, and fields that are undefined. */
function differenceOf(actual: readonly Row[], expected: readonly Row[]): string | undefined {
  const has = actual.map(textOf);
  const wanted = expected.map(textOf);
  const extra = has.filter((row) => !wanted.includes(row));
  const missing = wanted.filter((row) => !has.includes(row));
  return extra.length + missing.length === 0 ? undefined : `has [${extra.join()}] instead of [${missing.join()}]`;
}

function textOf(row: Row): string {
  const fields = Object.keys({ ...row, ...(row['row'] as Row | undefined) });
  return JSON.stringify(row, fields.toSorted());
}

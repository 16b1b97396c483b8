import type { AnyStore, Events, MemoirError, Tables } from 'memoir';
import { equalAsStored } from 'memoir/internal';

import type { TableSchema } from '../data/schema.js';
import { isMemoirError } from '../failure.js';
import { rowAdvice } from './advice.js';
import type { GivenRow } from './input-rows.js';
import { deferReferences, keyOf, writerOf, type OnConflict, type Writer } from './row-writer.js';

export interface Refusal {
  readonly line: number;
  readonly reason: string;
}

export type Counts = Record<'inserted' | 'replaced' | 'skipped' | 'unchanged', number>;

/** What an import would do. */
export interface ImportPlan {
  /** The rows that are not refused, in the order of the file, but each after the rows that it refers to. */
  readonly rows: readonly GivenRow[];
  readonly counts: Counts;
  readonly refusals: readonly Refusal[];
}

/** Refusals of single rows; any other error ends the import. */
const REFUSED = new Set(['RowInvalid', 'UnknownField', 'MissingValue', 'KeyInvalid', 'UniqueViolation', 'RowTooLarge']);

/** Tries all rows in a dry run. @throws the error of a limit or a reference that is checked at the end */
export function planImport(
  store: Pick<AnyStore<Tables, Events>, 'with'>,
  table: TableSchema,
  rows: readonly GivenRow[],
  onConflict: OnConflict,
): ImportPlan {
  const { result, violations } = store.with((tx) => new Trial(writerOf(tx, table), table, rows, onConflict).run());
  // Errors from the end of the transaction come last, and belong to no statement.
  const last = violations.at(-1);
  if (last !== undefined && last !== result?.lastError) throw last;
  return result!;
}

/** Writes the rows in a dry run. The errors of the store tell which rows must come first. */
class Trial {
  readonly #writer: Writer;
  readonly #table: TableSchema;
  readonly #given: readonly GivenRow[];
  readonly #onConflict: OnConflict;
  readonly #rows: GivenRow[] = [];
  readonly #counts: Counts = { inserted: 0, replaced: 0, skipped: 0, unchanged: 0 };
  readonly #refusals: Refusal[] = [];
  /** The line that wrote each key, for errors. */
  readonly #lines = new Map<string, number>();
  /** A row is `waiting` while the rows that it refers to are tried, and to the end if they lead into a cycle. */
  readonly #states = new Map<GivenRow, 'waiting' | 'done'>();
  /** The first row with each key; only needed if a row refers to a later one. */
  #byKey: ReadonlyMap<string, GivenRow> | undefined;
  #lastError: MemoirError | undefined;

  constructor(writer: Writer, table: TableSchema, rows: readonly GivenRow[], onConflict: OnConflict) {
    this.#writer = writer;
    this.#table = table;
    this.#given = rows;
    this.#onConflict = onConflict;
  }

  run(): ImportPlan & { readonly lastError: MemoirError | undefined } {
    const inCycles: GivenRow[] = [];
    for (const first of this.#given) {
      // No recursion: a chain of references can be as long as the file.
      const stack = this.#states.has(first) ? [] : [first];
      for (let given = stack.at(-1); given !== undefined; given = stack.at(-1)) {
        const needed = this.#try(given, false);
        if (needed !== undefined && !this.#states.has(needed)) stack.push(needed);
        else if (needed !== undefined) inCycles.push(stack.pop()!);
        else stack.pop();
      }
    }
    // No order satisfies a cycle.
    if (inCycles.length > 0) deferReferences(this.#writer);
    for (const given of inCycles) this.#try(given, true);
    return { rows: this.#rows, counts: this.#counts, refusals: this.#refusals, lastError: this.#lastError };
  }

  /** Writes or refuses a row, or returns another row of the file that has to be written before it. */
  #try(given: GivenRow, isLastTry: boolean): GivenRow | undefined {
    const id = textOf(keyOf(this.#table, given.row));
    // Rows with the same key keep their order, because the last one may replace the others.
    const earlier = this.#byKey?.get(id);
    const isBehind = !isLastTry && earlier !== given && earlier !== undefined && this.#states.get(earlier) !== 'done';
    this.#states.set(given, 'waiting');
    if (isBehind) return earlier;
    try {
      this.#write(given, id);
    } catch (error) {
      if (!isMemoirError(error) || !REFUSED.has(error.code)) throw error;
      this.#lastError = error;
      const needed = isLastTry ? undefined : this.#referencedBy(error);
      if (needed !== undefined && this.#states.get(needed) !== 'done') return needed;
      const advice = rowAdvice(error, given.row, this.#table);
      this.#refusals.push({ line: given.line, reason: `${error.message}${advice}` });
    }
    this.#states.set(given, 'done');
    return undefined;
  }

  #write(given: GivenRow, id: string): void {
    const { line, row } = given;
    const key = keyOf(this.#table, row);
    const existing = key === undefined ? undefined : this.#writer.get(key);
    if (existing === undefined) {
      this.#writer.insert(row);
      this.#counts.inserted++;
      this.#lines.set(id, line);
    } else if (equalAsStored(existing, row)) this.#counts.unchanged++;
    else if (this.#onConflict === 'replace') {
      this.#writer.put(row);
      this.#counts.replaced++;
    } else if (this.#onConflict === 'skip') this.#counts.skipped++;
    else {
      const other = this.#lines.get(id);
      const where = other === undefined ? this.#table.name : `line ${other}`;
      const reason = `${where} has a row with the key ${id} and other values: say --on-conflict replace or skip`;
      return void this.#refusals.push({ line, reason });
    }
    this.#rows.push(given);
  }

  /** The row of the file whose absence has caused an error. */
  #referencedBy({ referenced }: MemoirError): GivenRow | undefined {
    const table = this.#table;
    if (referenced?.table !== table.name) return undefined;
    this.#byKey ??= new Map(this.#given.toReversed().map((given) => [textOf(keyOf(table, given.row)), given]));
    return this.#byKey.get(textOf(table.bare ? referenced.key[0] : referenced.key));
  }
}

function textOf(key: unknown): string {
  return JSON.stringify(key, (_, part: unknown) => {
    if (typeof part === 'bigint') return `${part}n`;
    return typeof part === 'number' && !Number.isFinite(part) ? String(part) : part;
  });
}

import { each, ENTRY_BYTES, idBytes, type ListEdit, type Selection } from '../../../query/facade.js';
import { originalOf, type Steps } from '../../../core/facade.js';
import type { Row } from '../access/policy.js';
import type { UserQuery } from '../access/user-query.js';
import { limitExceeded } from '../http/problems.js';
import type { Limits } from '../limits.js';
import type { Charge } from '../resources/memory-account.js';
import type { Scheduler } from '../resources/scheduler.js';
import { TableEncoder, type RowEncoder } from './row-encoder.js';
import { RowSums, TableRows, TableVersion } from './table-rows.js';

/** Memory is charged in amounts of at least this many bytes. */
const CHARGED_BYTES = 2 ** 16;

/** A part of a `rowSelection`. */
interface Part {
  readonly rows: TableRows;
  readonly related: readonly (readonly [name: string, part: Part])[];
}

/** The rows that a set had at some time. */
export interface RowsVersion {
  readonly tables: readonly TableVersion[];
  /** The sum of the hashes of the rows. */
  readonly checksum: number;
  readonly textBytes: number;
}

interface RowSetParts {
  readonly scheduler: Scheduler;
  readonly limits: Limits;
  readonly encoder: RowEncoder;
}

/**
 * The distinct rows in the result of a `rowSelection`. A live result keeps the identity of what has not changed, so
 * counting references finds the difference without visiting or encoding the rest.
 */
export class RowSet {
  readonly #parts: RowSetParts;
  readonly #charge: Charge;
  readonly #tables: readonly TableRows[];
  readonly #sums = new RowSums();
  /** Reference counts within the result, of lists and of rows that have related rows. */
  #refCounts: Map<unknown, number> | undefined;
  readonly #root: Part;
  #result: readonly unknown[] = [];
  #uncharged = 0;
  #version: RowsVersion | undefined;

  /** @param charge grows with the set; its owner resizes it by `bytes` */
  constructor(selection: Selection, query: UserQuery, parts: RowSetParts, charge: Charge) {
    const tables = new Map<string, TableRows>();
    for (const [table, related] of relatedFields(selection))
      tables.set(table, new TableRows(new TableEncoder(table, [...related], query, parts.encoder), this.#sums));
    const partOf = (one: Selection): Part => ({
      rows: tables.get(one.table)!,
      related: one.with.map((included) => [included.name, partOf(included)]),
    });
    this.#tables = [...tables.values()];
    this.#root = partOf(selection);
    this.#parts = parts;
    this.#charge = charge;
  }

  get bytes(): number {
    return this.#tables.reduce((sum, { bytes }) => sum + bytes, ENTRY_BYTES * (this.#refCounts?.size ?? 0));
  }

  /**
   * Updates the set to a new result. If this throws, earlier versions stay valid, but the set must be discarded.
   *
   * @param edit how the result differs from the last one, if that is known
   */
  *replace(result: readonly unknown[], edit?: ListEdit): Steps<RowsVersion> {
    const { limits } = this.#parts;
    if (result.length > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
    const [old, now] = edit ? [valuesOf(edit.old), valuesOf(edit.now)] : withoutEqualEnds(this.#result, result);
    const { added, removed } = yield* this.#differences(old, now);
    yield* this.#count(added, this.#root, 1);
    yield* this.#count(removed, this.#root, -1);
    this.#result = result;
    const rows = this.#tables.reduce((sum, { size }) => sum + size, 0);
    if (rows > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
    const { checksum, textBytes } = this.#sums;
    checkTextBytes(textBytes, limits);
    const tables = this.#tables.map((table) => table.version());
    if (this.#version?.tables.every((table, i) => table === tables[i]) !== true)
      this.#version = { tables, checksum, textBytes };
    return this.#version;
  }

  /** True if no related rows are selected. Only then do two reads return the same objects for unchanged rows. */
  get isFlat(): boolean {
    return this.#root.related.length === 0;
  }

  /**
   * Derives an earlier version from the current one, given the query's result in an earlier state. Only the rows that
   * differ are measured. The set must be flat, and have a version.
   *
   * @param charge pays for the rows that differ
   */
  *earlierVersion(result: readonly unknown[], charge: Charge): Steps<RowsVersion> {
    const { tables, checksum, textBytes } = this.#version!;
    const next = tables[0]!;
    const { encoder } = next;
    const stored = (rows: readonly unknown[]): readonly unknown[] => (rows as readonly Row[]).map(originalOf);
    const { added, removed } = yield* this.#differences(stored(result), stored(this.#result));
    const replaced = new Map<unknown, Row | undefined>();
    const sums = new RowSums(checksum, textBytes);
    const replace = (row: Row, held: Row | undefined): void => {
      const id = encoder.idOf(row);
      if (!replaced.has(id)) {
        charge.add(ENTRY_BYTES + idBytes(id));
        sums.add(next.get(id), encoder, -1);
      }
      sums.add(held, encoder, 1);
      replaced.set(id, held);
    };
    const { scheduler } = this.#parts;
    yield* each(scheduler, added as Iterable<Row>, (row) => replace(row, undefined));
    yield* each(scheduler, removed as Iterable<Row>, (row) => replace(row, row));
    const earlier = Object.assign(new TableVersion(next.rows, encoder), { next, replaced });
    return { tables: [earlier], checksum: sums.checksum, textBytes: sums.textBytes };
  }

  /** Compares two lists by identity, which skips the unchanged values between two changes. */
  *#differences(old: readonly unknown[], now: readonly unknown[]) {
    if (old.length === 0 || now.length === 0) return { added: now, removed: old };
    const { scheduler } = this.#parts;
    const removed = new Set<unknown>();
    const added: unknown[] = [];
    yield* each(scheduler, old, (value) => removed.add(value));
    yield* each(scheduler, now, (value) => removed.delete(value) || added.push(value));
    return { added, removed };
  }

  /** Adds or removes one reference to each row or list, recursively. */
  *#count(values: Iterable<unknown>, part: Part, step: 1 | -1): Steps<void> {
    for (const value of values) {
      if (this.#parts.scheduler.isDue()) yield;
      if (value === null || this.#countReference(value, part, step)) continue;
      if (Array.isArray(value)) {
        yield* this.#count(value, part, step);
        continue;
      }
      if (step > 0) this.#retain(value as Row, part.rows);
      else part.rows.release(value as Row);
      for (const [name, inner] of part.related) yield* this.#count([(value as Row)[name]], inner, step);
    }
  }

  #retain(row: Row, rows: TableRows): void {
    const { bytes } = rows;
    rows.retain(row);
    if (this.#version === undefined) checkTextBytes(this.#sums.textBytes, this.#parts.limits);
    this.#uncharged += rows.bytes - bytes;
    if (this.#uncharged < CHARGED_BYTES) return;
    this.#charge.add(this.#uncharged);
    this.#uncharged = 0;
  }

  /** Updates the reference count of a list or a parent row. Returns true if the result has another reference to it. */
  #countReference(value: unknown, part: Part, step: 1 | -1): boolean {
    if (part.related.length === 0 && !Array.isArray(value)) return false;
    const counts = (this.#refCounts ??= new Map<unknown, number>());
    const before = counts.get(value) ?? 0;
    if (before + step === 0) counts.delete(value);
    else counts.set(value, before + step);
    return before > 0 && before + step > 0;
  }
}

function valuesOf({ items }: ListEdit['old']): readonly unknown[] {
  return items.map(({ value }) => value);
}

/** Two lists without the values that both start or end with. */
function withoutEqualEnds(old: readonly unknown[], now: readonly unknown[]): [unknown[], unknown[]] {
  let start = 0;
  let end = now.length;
  let oldEnd = old.length;
  while (start < end && start < oldEnd && now[start] === old[start]) start++;
  for (; start < end && start < oldEnd && now[end - 1] === old[oldEnd - 1]; end--) oldEnd--;
  return [old.slice(start, oldEnd), now.slice(start, end)];
}

/** For each table in a selection, the fields that hold a row's related rows. */
function relatedFields(selection: Selection, found = new Map<string, Set<string>>()): Map<string, Set<string>> {
  const fields = found.get(selection.table) ?? new Set();
  found.set(selection.table, fields);
  for (const included of selection.with) {
    fields.add(included.name);
    relatedFields(included, found);
  }
  return found;
}

/** Refuses a subscription so large that the stream's other subscriptions may not fit into the same message. */
export function checkTextBytes(bytes: number, limits: Limits): void {
  if (bytes > limits.memoryPerUser / 2) throw limitExceeded(limits, 'memoryPerUser');
}

import type { Selection } from '../../entries/internal.js';
import type { Row } from '../access/policy.js';
import type { UserQuery } from '../access/user-query.js';
import type { EncodedRow, EncodeRow, RowEncoder } from './row-encoder.js';

/** A part of a `rowSelection`. */
interface Part {
  readonly encode: EncodeRow;
  readonly related: readonly (readonly [name: string, part: Part])[];
}

/**
 * The distinct rows in the result of a `rowSelection`. A live result keeps the identity of what has not changed, so
 * counting references finds the difference without visiting or encoding the rest.
 */
export class RowSet {
  /** The sum of the hashes of the rows. */
  checksum = 0;
  /** The rows that were touched since `settle`, as they were then. Undefined until the first `settle`. */
  #before: Map<string, EncodedRow | undefined> | undefined;
  readonly #rows = new Map<string, { count: number; row: EncodedRow }>();
  /** For each list, and each row with related rows, the number of places in the result that have it. */
  readonly #uses = new Map<unknown, number>();
  readonly #root: Part;
  #result: readonly unknown[] = [];

  constructor(selection: Selection, query: UserQuery, encoder: RowEncoder) {
    const partOf = (one: Selection): Part => ({
      encode: encoder.for(one, query),
      related: one.with.map((included) => [included.name, partOf(included)]),
    });
    this.#root = partOf(selection);
  }

  get size(): number {
    return this.#rows.size;
  }

  /** The rows that another set lacks, or has with other values. */
  idsUnlike(find: (id: string) => EncodedRow | undefined): readonly string[] {
    const ids: string[] = [];
    for (const { row } of this.#rows.values()) if (find(row.id)?.text !== row.text) ids.push(row.id);
    return ids;
  }

  /** The rows that may differ from those at the last `settle`. */
  touched(): Iterable<string> {
    return this.#before?.keys() ?? [];
  }

  get(id: string): EncodedRow | undefined {
    return this.#rows.get(id)?.row;
  }

  /** A row as it was at the last `settle`. */
  getSettled(id: string): EncodedRow | undefined {
    return this.#before?.has(id) === true ? this.#before.get(id) : this.get(id);
  }

  settle(): void {
    (this.#before ??= new Map()).clear();
  }

  /** Drops all rows, also after a `replace` that has thrown halfway. */
  clear(): void {
    for (const id of this.#rows.keys()) this.#touch(id);
    this.#rows.clear();
    this.#uses.clear();
    this.#result = [];
    this.checksum = 0;
  }

  replace(result: readonly unknown[]): void {
    const old = this.#result;
    let start = 0;
    let end = result.length;
    let oldEnd = old.length;
    while (start < end && start < oldEnd && result[start] === old[start]) start++;
    for (; start < end && start < oldEnd && result[end - 1] === old[oldEnd - 1]; end--) oldEnd--;
    for (let i = start; i < end; i++) this.#retain(result[i], this.#root);
    for (let i = start; i < oldEnd; i++) this.#release(old[i], this.#root);
    this.#result = result;
  }

  #retain(value: unknown, part: Part): void {
    if (value === null || this.#use(value, part, 1)) return;
    if (Array.isArray(value)) return value.forEach((item) => this.#retain(item, part));
    const row = part.encode(value as Row);
    const held = this.#touch(row.id);
    this.checksum = (this.checksum + row.hash - (held?.row.hash ?? 0)) | 0;
    this.#rows.set(row.id, { count: (held?.count ?? 0) + 1, row });
    for (const [name, inner] of part.related) this.#retain((value as Row)[name], inner);
  }

  #release(value: unknown, part: Part): void {
    if (value === null || this.#use(value, part, -1)) return;
    if (Array.isArray(value)) return value.forEach((item) => this.#release(item, part));
    const { id } = part.encode(value as Row);
    const held = this.#touch(id)!;
    if (--held.count === 0) {
      this.#rows.delete(id);
      this.checksum = (this.checksum - held.row.hash) | 0;
    }
    for (const [name, inner] of part.related) this.#release((value as Row)[name], inner);
  }

  /** Counts a place that gains or loses a value with content. Returns true if another place has that value. */
  #use(value: unknown, part: Part, step: 1 | -1): boolean {
    if (part.related.length === 0 && !Array.isArray(value)) return false;
    const before = this.#uses.get(value) ?? 0;
    if (before + step === 0) this.#uses.delete(value);
    else this.#uses.set(value, before + step);
    return before > 0 && before + step > 0;
  }

  #touch(id: string) {
    const held = this.#rows.get(id);
    if (this.#before?.has(id) === false) this.#before.set(id, held?.row);
    return held;
  }
}

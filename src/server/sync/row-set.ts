import type { Selection } from '../../query.js';
import type { Row } from '../access/policy.js';
import type { Rights } from '../access/rights.js';
import type { EncodedRow, EncodeRow, RowEncoder } from './row-encoder.js';

/** A part of a `rowSelection`. */
interface Part {
  readonly encode: EncodeRow;
  readonly related: readonly (readonly [name: string, part: Part])[];
}

/** A list or a row of the result, and the number of places that have it. Only a row has an id. */
interface Use {
  count: number;
  readonly id: string | undefined;
}

/**
 * The distinct rows in the result of a `rowSelection`. A live result keeps the identity of what has not changed, so
 * counting references finds the difference without visiting or encoding the rest.
 */
export class RowSet {
  /** The sum of the hashes of the rows. */
  checksum = 0;
  /** The rows that were touched since `settle`, as they were then. */
  readonly #before = new Map<string, EncodedRow | undefined>();
  readonly #rows = new Map<string, { count: number; row: EncodedRow }>();
  readonly #uses = new Map<unknown, Use>();
  readonly #root: Part;
  #result: readonly unknown[] = [];

  constructor(selection: Selection, rights: Rights, encoder: RowEncoder) {
    const partOf = (one: Selection): Part => ({
      encode: encoder.for(one, rights),
      related: one.with.map((included) => [included.name, partOf(included)]),
    });
    this.#root = partOf(selection);
  }

  get size(): number {
    return this.#rows.size;
  }

  ids(): Iterable<string> {
    return this.#rows.keys();
  }

  /** The rows that may differ from those at the last `settle`. */
  touched(): Iterable<string> {
    return this.#before.keys();
  }

  get(id: string): EncodedRow | undefined {
    return this.#rows.get(id)?.row;
  }

  /** A row as it was at the last `settle`. */
  getSettled(id: string): EncodedRow | undefined {
    return this.#before.has(id) ? this.#before.get(id) : this.get(id);
  }

  settle(): void {
    this.#before.clear();
  }

  replace(result: readonly unknown[]): void {
    const old = this.#result;
    let [start, end, oldEnd] = [0, result.length, old.length];
    while (start < end && start < oldEnd && result[start] === old[start]) start++;
    for (; start < end && start < oldEnd && result[end - 1] === old[oldEnd - 1]; end--) oldEnd--;
    for (let i = start; i < end; i++) this.#retain(result[i], this.#root);
    for (let i = start; i < oldEnd; i++) this.#release(old[i], this.#root);
    this.#result = result;
  }

  #retain(value: unknown, part: Part): void {
    if (value === null) return;
    const use = this.#uses.get(value);
    if (use !== undefined) return void use.count++;
    const row = Array.isArray(value) ? undefined : part.encode(value as Row);
    this.#uses.set(value, { count: 1, id: row?.id });
    if (row === undefined) return (value as unknown[]).forEach((item) => this.#retain(item, part));
    const held = this.#touch(row.id);
    this.checksum = (this.checksum + row.hash - (held?.row.hash ?? 0)) | 0;
    this.#rows.set(row.id, { count: (held?.count ?? 0) + 1, row });
    for (const [name, inner] of part.related) this.#retain((value as Row)[name], inner);
  }

  #release(value: unknown, part: Part): void {
    const use = this.#uses.get(value);
    if (use === undefined || --use.count > 0) return;
    this.#uses.delete(value);
    if (use.id === undefined) return (value as unknown[]).forEach((item) => this.#release(item, part));
    const held = this.#touch(use.id)!;
    if (--held.count === 0) {
      this.#rows.delete(use.id);
      this.checksum = (this.checksum - held.row.hash) | 0;
    }
    for (const [name, inner] of part.related) this.#release((value as Row)[name], inner);
  }

  #touch(id: string) {
    const held = this.#rows.get(id);
    if (!this.#before.has(id)) this.#before.set(id, held?.row);
    return held;
  }
}

import { ENTRY_BYTES, idBytes } from '../../../query/facade.js';
import type { Row } from '../access/policy.js';
import type { TableEncoder } from './row-encoder.js';

/** A snapshot of one table of a `RowSet`. It shares the set's map, and keeps the old values of later changes. */
export class TableVersion {
  next: TableVersion | undefined;
  /** The rows of this version that the next one replaces; undefined for those that it adds. */
  replaced: Map<unknown, Row | undefined> | undefined;

  constructor(
    readonly rows: ReadonlyMap<unknown, Row>,
    readonly encoder: TableEncoder,
  ) {}

  get(id: unknown): Row | undefined {
    if (this.replaced === undefined) return this.rows.get(id);
    for (const { replaced } of this.#untilNewest()) if (replaced?.has(id) === true) return replaced.get(id);
    return this.rows.get(id);
  }

  /** A superset of the ids of its rows, possibly with duplicates. The set may change during the iteration. */
  *ids(): Iterable<unknown> {
    yield* this.rows.keys();
    yield* this.idsChangedUntil(undefined);
  }

  /** The rows that may differ in a later version of the same set. */
  *idsChangedUntil(later: TableVersion | undefined): Iterable<unknown> {
    for (const version of this.#untilNewest()) {
      if (version === later) return;
      yield* version.replaced?.keys() ?? [];
    }
  }

  *#untilNewest(): Iterable<TableVersion> {
    yield this;
    for (let version = this.next; version !== undefined; version = version.next) yield version;
  }
}

/** Running totals over rows. A removed row is measured again, since storing measures would double the memory. */
export class RowSums {
  /** @param checksum the sum of the hashes of the rows */
  constructor(
    public checksum = 0,
    public textBytes = 0,
  ) {}

  add(row: Row | undefined, encoder: TableEncoder, sign: 1 | -1): void {
    if (row === undefined) return;
    const { hash, bytes } = encoder.measure(row);
    this.checksum = (this.checksum + sign * hash) | 0;
    this.textBytes += sign * bytes;
  }
}

/** The distinct rows that a set has of one table. */
export class TableRows {
  /** An estimate of its memory. The rows themselves are the store's. */
  bytes = 0;
  readonly #rows = new Map<unknown, Row>();
  /** The number of additional references to each row that occurs more than once in the result. */
  #repeats: Map<unknown, number> | undefined;
  #version: TableVersion | undefined;

  /** @param sums the totals of the whole set */
  constructor(
    readonly encoder: TableEncoder,
    readonly sums: RowSums,
  ) {}

  get size(): number {
    return this.#rows.size;
  }

  /** Adds a reference to a row, and replaces any other row with the same key. */
  retain(row: Row): void {
    const id = this.encoder.idOf(row);
    const held = this.#rows.get(id);
    if (held === undefined) this.bytes += ENTRY_BYTES + idBytes(id);
    else this.#repeat(id, 1);
    if (held !== row) this.#replace(id, held, row);
  }

  release(row: Row): void {
    const id = this.encoder.idOf(row);
    if (this.#repeats?.has(id) === true) return this.#repeat(id, -1);
    this.bytes -= ENTRY_BYTES + idBytes(id);
    this.#replace(id, this.#rows.get(id), undefined);
  }

  /** The current version. It is the same object until a row changes. */
  version(): TableVersion {
    const last = this.#version;
    if (last !== undefined && last.replaced === undefined) return last;
    this.#version = new TableVersion(this.#rows, this.encoder);
    if (last !== undefined) last.next = this.#version;
    return this.#version;
  }

  #repeat(id: unknown, step: 1 | -1): void {
    const repeats = (this.#repeats ??= new Map<unknown, number>());
    const { size } = repeats;
    const count = (repeats.get(id) ?? 0) + step;
    if (count === 0) repeats.delete(id);
    else repeats.set(id, count);
    this.bytes += (repeats.size - size) * (ENTRY_BYTES + idBytes(id));
  }

  #replace(id: unknown, old: Row | undefined, row: Row | undefined): void {
    this.sums.add(row, this.encoder, 1);
    this.sums.add(old, this.encoder, -1);
    const replaced = this.#version && (this.#version.replaced ??= new Map<unknown, Row | undefined>());
    if (replaced?.has(id) === false) replaced.set(id, old);
    if (row === undefined) this.#rows.delete(id);
    else this.#rows.set(id, row);
  }
}

import { each, idBytes, type Selection } from '../../../query/facade.js';
import type { Steps } from '../../../core/facade.js';
import type { Row } from '../access/policy.js';
import type { UserQuery } from '../access/user-query.js';
import { limitExceeded } from '../http/problems.js';
import type { Limits } from '../limits.js';
import type { Charge } from '../resources/memory-account.js';
import type { Scheduler } from '../resources/scheduler.js';
import type { PartEncoder, RowEncoder } from './row-encoder.js';

/** The memory of a row in a set without its id, in bytes. The row itself is the store's. */
const ROW_BYTES = 130;

/** Memory is charged in amounts of at least this many bytes. */
const CHARGED_BYTES = 2 ** 16;

/** A part of a `rowSelection`. */
interface Part {
  readonly encoder: PartEncoder;
  readonly related: readonly (readonly [name: string, part: Part])[];
}

/** A row without its text, which is made when it is sent. */
export interface HeldRow {
  readonly row: Row;
  readonly encoder: PartEncoder;
  readonly hash: number;
  readonly bytes: number;
  /** The number of places in the newest result that have it. */
  count: number;
}

/** The rows that a set had at some time. It shares them with the set, and remembers those that have changed since. */
export class RowsVersion {
  next: RowsVersion | undefined;
  /** The rows of this version that the next one replaces; undefined for those that it adds. */
  replaced: Map<string, HeldRow | undefined> | undefined;

  /** @param checksum the sum of the hashes of the rows */
  constructor(
    readonly rows: ReadonlyMap<string, HeldRow>,
    readonly checksum: number,
    readonly textBytes: number,
  ) {}

  get(id: string): HeldRow | undefined {
    if (this.replaced === undefined) return this.rows.get(id);
    for (const { replaced } of this.#untilNewest()) if (replaced?.has(id) === true) return replaced.get(id);
    return this.rows.get(id);
  }

  /** The ids of its rows, and possibly others, some of them twice. The set may change meanwhile. */
  *ids(): Iterable<string> {
    yield* this.rows.keys();
    yield* this.idsChangedUntil(undefined);
  }

  /** The rows that may differ in a later version of the same set. */
  *idsChangedUntil(later: RowsVersion | undefined): Iterable<string> {
    for (const version of this.#untilNewest()) {
      if (version === later) return;
      yield* version.replaced?.keys() ?? [];
    }
  }

  *#untilNewest(): Iterable<RowsVersion> {
    yield this;
    for (let version = this.next; version !== undefined; version = version.next) yield version;
  }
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
  readonly #rows = new Map<string, HeldRow>();
  /** For each list, and each row with related rows, the number of places in the result that have it. */
  #uses: Map<unknown, number> | undefined;
  readonly #root: Part;
  #result: readonly unknown[] = [];
  #checksum = 0;
  #textBytes = 0;
  #rowBytes = 0;
  #uncharged = 0;
  #version: RowsVersion | undefined;

  /** @param charge grows with the set; its owner resizes it by `bytes` */
  constructor(selection: Selection, query: UserQuery, parts: RowSetParts, charge: Charge) {
    const partOf = (one: Selection): Part => ({
      encoder: parts.encoder.for(one, query),
      related: one.with.map((included) => [included.name, partOf(included)]),
    });
    this.#root = partOf(selection);
    this.#parts = parts;
    this.#charge = charge;
  }

  get bytes(): number {
    return this.#rowBytes + (ROW_BYTES / 2) * (this.#uses?.size ?? 0);
  }

  /** Takes over a result. If it throws, the earlier versions stay valid, but the set must not be used again. */
  *replace(result: readonly unknown[]): Steps<RowsVersion> {
    const { limits } = this.#parts;
    if (result.length > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
    const old = this.#result;
    let start = 0;
    let end = result.length;
    let oldEnd = old.length;
    while (start < end && start < oldEnd && result[start] === old[start]) start++;
    for (; start < end && start < oldEnd && result[end - 1] === old[oldEnd - 1]; end--) oldEnd--;
    const { added, removed } = yield* this.#differences(old.slice(start, oldEnd), result.slice(start, end));
    yield* this.#count(added, this.#root, 1);
    yield* this.#count(removed, this.#root, -1);
    this.#result = result;
    if (this.#rows.size > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
    checkTextBytes(this.#textBytes, limits);
    const last = this.#version;
    if (last !== undefined && last.replaced === undefined) return last;
    this.#version = new RowsVersion(this.#rows, this.#checksum, this.#textBytes);
    if (last !== undefined) last.next = this.#version;
    return this.#version;
  }

  /** False if rows have related rows: each read makes new objects of those, so two results share none. */
  get isFlat(): boolean {
    return this.#root.related.length === 0;
  }

  /**
   * For a flat set that has a version: returns one before it, with the rows that its selection had in another state.
   * Only the rows that differ are identified and measured.
   *
   * @param charge gets the memory of those
   */
  *earlierVersion(result: readonly unknown[], charge: Charge): Steps<RowsVersion> {
    const next = this.#version!;
    const { encoder } = this.#root;
    const { added, removed } = yield* this.#differences(result, this.#result);
    const replaced = new Map<string, HeldRow | undefined>();
    let { checksum, textBytes } = next;
    const replace = (row: Row, held: HeldRow | undefined): void => {
      const id = encoder.idOf(row);
      if (!replaced.has(id)) charge.add(ROW_BYTES + idBytes(id));
      const later = replaced.has(id) ? undefined : next.get(id);
      checksum = (checksum + (held?.hash ?? 0) - (later?.hash ?? 0)) | 0;
      textBytes += (held?.bytes ?? 0) - (later?.bytes ?? 0);
      replaced.set(id, held);
    };
    const { scheduler } = this.#parts;
    yield* each(scheduler, added as Iterable<Row>, (row) => replace(row, undefined));
    yield* each(scheduler, removed as Iterable<Row>, (row) => replace(row, heldRow(row, encoder, 1)));
    return Object.assign(new RowsVersion(this.#rows, checksum, textBytes), { next, replaced });
  }

  /** Leaves out what both lists have, which is all between two changes. */
  *#differences(old: readonly unknown[], now: readonly unknown[]) {
    if (old.length === 0 || now.length === 0) return { added: now, removed: old };
    const { scheduler } = this.#parts;
    const removed = new Set<unknown>();
    const added: unknown[] = [];
    yield* each(scheduler, old, (value) => removed.add(value));
    yield* each(scheduler, now, (value) => removed.delete(value) || added.push(value));
    return { added, removed };
  }

  /** Counts the places that have gained or lost rows or lists. */
  *#count(values: Iterable<unknown>, part: Part, step: 1 | -1): Steps<void> {
    for (const value of values) {
      if (this.#parts.scheduler.isDue()) yield;
      if (value === null || this.#isElsewhere(value, part, step)) continue;
      if (Array.isArray(value)) {
        yield* this.#count(value, part, step);
        continue;
      }
      if (step > 0) this.#retain(value as Row, part.encoder);
      else this.#release(part.encoder.idOf(value as Row));
      for (const [name, inner] of part.related) yield* this.#count([(value as Row)[name]], inner, step);
    }
  }

  #retain(row: Row, encoder: PartEncoder): void {
    const id = encoder.idOf(row);
    const held = this.#rows.get(id);
    if (held?.row === row) return void held.count++;
    const now = heldRow(row, encoder, (held?.count ?? 0) + 1);
    this.#textBytes += now.bytes - (held?.bytes ?? 0);
    this.#remember(id, held);
    this.#checksum = (this.#checksum + now.hash - (held?.hash ?? 0)) | 0;
    this.#rows.set(id, now);
    if (this.#version === undefined) checkTextBytes(this.#textBytes, this.#parts.limits);
    if (held === undefined) this.#allocate(ROW_BYTES + idBytes(id));
  }

  #allocate(bytes: number): void {
    this.#rowBytes += bytes;
    this.#uncharged += bytes;
    if (this.#uncharged < CHARGED_BYTES) return;
    this.#charge.add(this.#uncharged);
    this.#uncharged = 0;
  }

  #release(id: string): void {
    const held = this.#rows.get(id)!;
    if (--held.count > 0) return;
    this.#remember(id, held);
    this.#checksum = (this.#checksum - held.hash) | 0;
    this.#textBytes -= held.bytes;
    this.#rowBytes -= ROW_BYTES + idBytes(id);
    this.#rows.delete(id);
  }

  /** Counts a place that gains or loses a value with content. Returns true if another place has that value. */
  #isElsewhere(value: unknown, part: Part, step: 1 | -1): boolean {
    if (part.related.length === 0 && !Array.isArray(value)) return false;
    const uses = (this.#uses ??= new Map<unknown, number>());
    const before = uses.get(value) ?? 0;
    if (before + step === 0) uses.delete(value);
    else uses.set(value, before + step);
    return before > 0 && before + step > 0;
  }

  #remember(id: string, held: HeldRow | undefined): void {
    if (this.#version === undefined) return;
    const replaced = (this.#version.replaced ??= new Map<string, HeldRow | undefined>());
    if (!replaced.has(id)) replaced.set(id, held);
  }
}

function heldRow(row: Row, encoder: PartEncoder, count: number): HeldRow {
  const { hash, bytes } = encoder.measure(row);
  return { row, encoder, hash, bytes, count };
}

/** Refuses a subscription whose whole state leaves no room in a message for the others of its stream. */
export function checkTextBytes(bytes: number, limits: Limits): void {
  if (bytes > limits.memoryPerUser / 2) throw limitExceeded(limits, 'memoryPerUser');
}

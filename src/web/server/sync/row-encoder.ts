import { toWire } from '../../protocol/wire-values.js';
import { plainToJson } from '../../../core/facade.js';
import { idOfAll } from '../../../query/facade.js';
import type { Hidden } from '../access/nested-fields.js';
import type { Row } from '../access/policy.js';
import { withoutHidden, type Rights } from '../access/rights.js';
import type { UserQuery } from '../access/user-query.js';
import { measureRow, type RowMeasure } from './row-measure.js';

/** The cache is cleared beyond this many characters. Each row counts `ENTRY_LENGTH` extra. */
const CACHE_LENGTH = 2 ** 24;
const ENTRY_LENGTH = 200;

/** Caches the JSON of rows for all subscriptions that hide the same fields, and have the same definition. */
export class RowEncoder {
  readonly #caches = new Map<string, Map<Row, string>>();
  #length = 0;

  textOf(row: Row, encoder: TableEncoder): string {
    const { form } = encoder;
    return this.#caches.get(form)?.get(row) ?? this.#add(form, row, JSON.stringify(toWire(encoder.visibleOf(row))));
  }

  forget(): void {
    this.#caches.clear();
    this.#length = 0;
  }

  #add(form: string, row: Row, text: string): string {
    if (this.#length > CACHE_LENGTH) this.forget();
    this.#length += text.length + ENTRY_LENGTH;
    if (this.#caches.get(form)?.set(row, text) === undefined) this.#caches.set(form, new Map([[row, text]]));
    return text;
  }
}

/** Encodes the rows of one table in the results of a `rowSelection`, as a client gets them. */
export class TableEncoder {
  /** The client's name for the table. */
  readonly table: string;
  /** Equal for encoders that make the same text of each row. */
  readonly form: string;
  readonly #served: string;
  readonly #omitted: Hidden;
  readonly #rights: Rights;
  readonly #translate: ((row: Row) => Row) | undefined;
  readonly #cache: RowEncoder;

  /** @param related the fields that hold a row's related rows */
  constructor(table: string, related: readonly string[], query: UserQuery, cache: RowEncoder) {
    const { rights } = query;
    const translation = query.translationOf(table);
    this.#served = table;
    const { fields, nested } = rights.of(table).hidden;
    this.#omitted = { fields: fields.concat(related), nested };
    this.#rights = rights;
    this.#translate = translation?.translator(rights);
    this.#cache = cache;
    this.table = translation?.name ?? table;
    this.form = JSON.stringify([table, this.#omitted, translation?.key]);
  }

  /** An id that is unique within the table. It is usually the primary key itself, which needs no extra memory. */
  idOf(row: Row): unknown {
    return idOfAll(this.#rights.keyOf(this.#served, row));
  }

  keyOf(row: Row): string {
    return plainToJson(this.#rights.keyOf(this.#served, row));
  }

  /** A row's visible fields, under the client's names. */
  visibleOf(row: Row): Row {
    const own = withoutHidden(row, this.#omitted);
    return this.#translate?.(own) ?? own;
  }

  textOf(row: Row): string {
    return this.#cache.textOf(row, this);
  }

  measure(row: Row): RowMeasure {
    const { fields, nested } = this.#omitted;
    // The hash goes into the token, so it must not depend on hidden values.
    return this.#translate === undefined && nested.length === 0
      ? measureRow(row, fields)
      : measureRow(this.visibleOf(row), []);
  }
}

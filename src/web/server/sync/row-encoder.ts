import { toWire } from '../../protocol/wire-values.js';
import { plainToJson } from '../../../core/facade.js';
import { idOfAll } from '../../../query/facade.js';
import type { Row } from '../access/policy.js';
import { without, type Rights } from '../access/rights.js';
import type { UserQuery } from '../access/user-query.js';
import type { TableTranslation } from '../releases/table-translation.js';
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
  readonly #omitted: readonly string[];
  readonly #rights: Rights;
  readonly #translation: TableTranslation | undefined;
  /** The hidden fields, in the names of a client that needs a translation. */
  readonly #hidden: readonly string[] | undefined;
  readonly #cache: RowEncoder;

  /** @param related the fields that hold a row's related rows */
  constructor(table: string, related: readonly string[], query: UserQuery, cache: RowEncoder) {
    const { rights } = query;
    const translation = query.translationOf(table);
    this.#served = table;
    this.#omitted = rights.of(table).hidden.concat(related);
    this.#rights = rights;
    this.#translation = translation;
    this.#hidden = translation?.hidden(rights);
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
    const own = without(row, this.#omitted);
    return this.#translation?.translate(own, (field) => this.#hidden!.includes(field)) ?? own;
  }

  textOf(row: Row): string {
    return this.#cache.textOf(row, this);
  }

  measure(row: Row): RowMeasure {
    return this.#translation === undefined ? measureRow(row, this.#omitted) : measureRow(this.visibleOf(row), []);
  }
}

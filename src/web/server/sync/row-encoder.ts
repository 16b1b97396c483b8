import { toWire } from '../../protocol/wire-values.js';
import { plainToJson } from '../../../core/facade.js';
import type { Selection } from '../../../query/facade.js';
import type { Row } from '../access/policy.js';
import { without } from '../access/rights.js';
import type { UserQuery } from '../access/user-query.js';
import { measureRow, type RowMeasure } from './row-measure.js';

/** Encodes the rows in the results of a part of a `rowSelection`, as a client gets them. */
export interface PartEncoder {
  /** The client's name for the table. */
  readonly table: string;
  /** Unique among the rows of all tables. */
  idOf(row: Row): string;
  keyOf(row: Row): string;
  /** Its visible fields, under the client's names, and their JSON. */
  visibleOf(row: Row): Row;
  textOf(row: Row): string;
  measure(row: Row): RowMeasure;
}

/** The cache is emptied when it has this many characters, with some more for each row. */
const CACHE_LENGTH = 2 ** 24;
const ENTRY_LENGTH = 200;

/** Caches the JSON of rows for all subscriptions that hide the same fields, and have the same definition. */
export class RowEncoder {
  readonly #caches = new Map<string, Map<Row, string>>();
  #length = 0;

  for({ table, with: included }: Selection, query: UserQuery): PartEncoder {
    const { rights } = query;
    const translation = query.translationOf(table);
    const hidden = translation?.hidden(rights);
    const mayLack = (field: string): boolean => hidden!.includes(field);
    const omitted = [...rights.of(table).hidden, ...included.map(({ name }) => name)];
    const name = JSON.stringify([table, omitted, translation?.key]);
    const keyOf = (row: Row): string => plainToJson(rights.keyOf(table, row));
    const visibleOf = (row: Row): Row => {
      const own = without(row, omitted);
      return translation?.translate(own, mayLack) ?? own;
    };
    return {
      table: translation?.name ?? table,
      // Unlike `+`, `join` makes one flat string.
      idOf: (row) => [keyOf(row), table].join(''),
      keyOf,
      visibleOf,
      textOf: (row) => this.#caches.get(name)?.get(row) ?? this.#add(name, row, JSON.stringify(toWire(visibleOf(row)))),
      measure: (row) => (translation === undefined ? measureRow(row, omitted) : measureRow(visibleOf(row), [])),
    };
  }

  forget(): void {
    this.#caches.clear();
    this.#length = 0;
  }

  #add(name: string, row: Row, text: string): string {
    if (this.#length > CACHE_LENGTH) this.forget();
    this.#length += text.length + ENTRY_LENGTH;
    if (this.#caches.get(name)?.set(row, text) === undefined) this.#caches.set(name, new Map([[row, text]]));
    return text;
  }
}

import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { CodecEvents } from '../../codecs/definitions/event-types.js';
import type { Batch, Meta } from '../../log/batch.js';
import type { RewrittenFiles } from '../../log/byte-log.js';
import type { Holder } from '../../projections/history/pins.js';

/** The row that `erase` erases. */
export interface ErasedRow<S extends Tables, N extends keyof S & string> {
  readonly table: N;
  /** The primary key. The row may be deleted already: then its history is erased. */
  readonly key: KeyOf<S[N]>;
}

/** Options of `erase`. */
export interface EraseOptions<S extends Tables, N extends keyof S & string> {
  /**
   * The new values of the fields to erase; undefined removes an optional field. They replace all values that these
   * fields have ever had. Default: the whole row is erased, with its key.
   */
  readonly fields?: { readonly [F in keyof RowOf<S[N]>]?: RowOf<S[N]>[F] | undefined };
  /**
   * The texts to replace in all events, `meta` and ids, also where personal fields are declared or other rows have
   * them. Default: the old texts of the erased fields, as far as they can be told from those of other rows.
   */
  readonly texts?: readonly string[];
  /** Describes the erasure, as for `transact`. `erases` is added. */
  readonly meta?: Meta;
  /** True to change nothing. The receipt then says what would change now, and has a `preview`. */
  readonly dryRun?: boolean;
}

/** A place with an old text that may or may not be about the erased row. */
export interface ErasureDoubt {
  /** The batch. */
  readonly offset: number;
  /** The data of an event, the name of its stream, or the `meta` or id of the batch. */
  readonly place: 'event' | 'stream' | 'meta' | 'id';
  /** The type of the event. */
  readonly event?: string;
  /**
   * `shared`: another row has or had the same text. `spared`: it is part of a value of another row. `short`: it is too
   * short to be recognised. `undeclared`: the data declare their personal fields, and the text is not in one of them.
   */
  readonly reason: 'shared' | 'spared' | 'short' | 'undeclared';
  /** True if the text was replaced, because the data seem to be about the row. */
  readonly isReplaced: boolean;
}

/** What `erase` has changed. */
export interface ErasureReceipt {
  /** The batch that erased the row; in a dry run, the next offset. */
  readonly offset: number;
  readonly at: number;
  /** The earlier batches from which values were erased, ascending. Rows of `refolded` projections do not count. */
  readonly batches: readonly number[];
  /** The projections of the store that were folded again. */
  readonly refolded: readonly string[];
  /**
   * The projections that could not be folded again, also those that follow the store. Their rows were searched for the
   * old texts, which may have changed too much or too little.
   */
  readonly searched: readonly string[];
  /** Where the search for old texts was unsure, by offset; at most 1,000 for each reason. */
  readonly unsure: readonly ErasureDoubt[];
  /** Only in a dry run: the first 1,000 of `batches`, as they are and as they would be apart from `refolded`. */
  readonly preview?: readonly {
    readonly before: Batch<Tables, CodecEvents>;
    readonly after: Batch<Tables, CodecEvents>;
  }[];
  /** The files of the log that were written again, and those that were removed. */
  readonly files: RewrittenFiles;
  /**
   * Rows with one of the old texts in fields that were not erased, also of tables that are no longer defined, and rows
   * that once referred to the erased one and stay; at most 1,000.
   */
  readonly remaining: readonly { readonly table: string; readonly key: unknown }[];
  /** Open views of older states, which show the old values until they are closed. */
  readonly holders: readonly Holder[];
  /** Where else the values may be, in words. */
  readonly notReached: readonly string[];
}

export interface EraseMethod<S extends Tables> {
  /**
   * Erases a row, or fields of it, from the present state and the whole history, as a law may demand for the data of a
   * person: also from events, `meta`, ids, projections, and the files of the log. Transactions and followers go on
   * meanwhile.
   *
   * @param row the table and the primary key
   * @param options the new values of the erased fields, and more; see {@link EraseOptions}
   * @returns what was changed, and where old values may still be, once the log has no byte of them
   * @throws (rejects) `RowNotFound` if fields of a deleted row are to be erased; the errors of `transact`;
   *   `SchemaIncompatible` if a migration step would bring a value back, or if an older definition does not allow a new
   *   one; `Conflict` if the row keeps changing; `DefinitionInvalid` for wrong personal fields;
   *   `OptionInvalid` also if the log cannot be rewritten
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const customers = table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' });
   * const store = createStore({ tables: { customers } });
   * store.transact((tx) => tx.customers.insert({ id: 'c1', email: 'ada@example.org' }));
   * const { batches } = await store.erase({ table: 'customers', key: 'c1' }, { fields: { email: 'erased' } });
   * console.log(batches, store.asOf(1).customers.get('c1')); // [ 1 ] { id: 'c1', email: 'erased' }
   * ```
   */
  erase<N extends keyof S & string>(row: ErasedRow<S, N>, options?: EraseOptions<S, N>): Promise<ErasureReceipt>;
}

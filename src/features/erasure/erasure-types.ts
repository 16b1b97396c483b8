import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { CodecEvents } from '../../codecs/definitions/event-types.js';
import type { Batch, Meta } from '../../log/batch.js';
import type { RewrittenFiles } from '../../log/byte-log.js';
import type { Holder } from '../../engine/history/pins.js';

/** The row that `erase` erases. */
export interface ErasedRow<S extends Tables, N extends keyof S & string> {
  readonly table: N;
  /** The primary key. If the row has already been deleted, its history is erased. */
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
   * Strings to replace in all events, `meta` and transaction ids, even where personal fields are declared or other rows
   * contain the same string. Default: the old string values of the erased fields, where they can be distinguished from
   * the values of other rows. Old values that are not in this list stay, and the receipt lists them.
   *
   * Without this option, the search follows these rules:
   *
   * - A distinctive string, such as an email address, is replaced everywhere. A string is distinctive if no other row
   *   has had it in the same field, and it is at least four characters long, or seven if it contains no letter.
   * - Any other string, such as a common first name, is replaced only in data about the row, such as events containing
   *   its key.
   * - A match inside another row's value stays, such as "York" in "New York".
   * - Strings from rows erased by `cascade` are listed in the receipt but not replaced, because they may not be
   *   personal: an order holds both an address and a product name.
   */
  readonly texts?: readonly string[];
  /** Tables whose rows are meant to stay, such as invoices. Those linked to the row are listed in `kept`. */
  readonly keep?: readonly (keyof S & string)[];
  /** Metadata for the batch of the erasure, as in `transact`. The store adds the property `erases`. */
  readonly meta?: Meta;
  /** Changes nothing, and returns a receipt of what would change, with a `preview`. Default: false. */
  readonly dryRun?: boolean;
  /** Says that the caller checks `isComplete` of the receipt. Default: an incomplete erasure gives a warning. */
  readonly allowIncomplete?: boolean;
}

/** An occurrence of an erased value that `erase` could not attribute to the erased row with certainty. */
export interface ErasureDoubt {
  /** The offset of the batch that contains the string. */
  readonly offset: number;
  /** Where the string occurs: in an event's data, in the name of an event stream, or in the batch's `meta` or id. */
  readonly place: 'event' | 'stream' | 'meta' | 'id';
  /** The type of the event. */
  readonly event?: string;
  /**
   * Why the match is uncertain. `shared`: another row has or had the same string. `spared`: the string is part of a
   * value of another row. `short`: the string is too short to be recognised. `undeclared`: the data declare their
   * personal fields, and the string is in another field; or it is from a row of `table`, and no declaration covers it;
   * or `texts` has left it out; or the data had the key of the row, and keep an erased value of any type.
   */
  readonly reason: 'shared' | 'spared' | 'short' | 'undeclared';
  /** True if the text was replaced, because the data seem to be about the row. */
  readonly isReplaced: boolean;
  /** Set if the string is from a row of this table that was erased by `cascade`. */
  readonly table?: string;
}

/** An undeclared event type, recorded command or property of `meta` that keeps values about the erased row. */
export interface UndeclaredData {
  readonly kind: 'event' | 'command' | 'meta';
  readonly name: string;
  /** A batch that has such data. */
  readonly offset: number;
}

/** What `erase` has changed, and what it has left. */
export interface ErasureReceipt {
  /**
   * False if values may remain in the store: `isFound` is false, `remaining`, `undeclared`, `searched` or
   * `undefinedTables` has an entry, or `unsure` has a kept string that may be the person's. It says nothing about
   * `holders` and `notReached`.
   */
  readonly isComplete: boolean;
  /** False if no row and no declared personal field had the key: the key is wrong, or was erased before. */
  readonly isFound: boolean;
  /** The offset of the batch that erased the row; in a dry run, the offset that this batch would have. */
  readonly offset: number;
  readonly at: number;
  /**
   * The offsets of the earlier batches from which values were erased, in ascending order. Changes to the rows of
   * `refolded` projections are not counted.
   */
  readonly batches: readonly number[];
  /** The names of the projections that were recomputed from the erased history. */
  readonly refolded: readonly string[];
  /**
   * What the `refolded` projections lose of their recorded past. A row version goes if it differs from today's fold of
   * the erased log, since it may hold erased data. After a fold has changed, that includes other people's rows.
   *
   * It does not affect `isComplete`. Reading such a state as recorded throws `ProjectionStale`, also in `history` and
   * `diff`. Change streams have a deletion where the gap begins.
   */
  readonly lostHistory: readonly {
    readonly projection: string;
    /** The number of row versions that are removed from the log. */
    readonly versions: number;
    /** The inclusive ranges of offsets at which the recorded rows cannot be read afterwards. */
    readonly states: readonly { readonly from: number; readonly to: number }[];
  }[];
  /**
   * The names of the projections that could not be recomputed, including those started with `store.project`. Their rows
   * were searched for the erased strings instead, which may have replaced too much or too little.
   *
   * A projection is searched if the log has lost its first batches, or it keeps its rows by `skipBackfill` or
   * `keepRows`. Its past can then lack rows without an error. A row whose key contains such a string is removed,
   * also from copies.
   */
  readonly searched: readonly string[];
  /** The uncertain matches of erased strings, ordered by offset; at most 1,000 of each kind. */
  readonly unsure: readonly ErasureDoubt[];
  /**
   * Only in a dry run: the first 1,000 of `batches`, before and after the erasure. `after` does not reflect the
   * recomputation of the `refolded` projections.
   */
  readonly preview?: readonly {
    readonly before: Batch<Tables, CodecEvents>;
    readonly after: Batch<Tables, CodecEvents>;
  }[];
  /** The files of the log that were written again, and those that were removed. */
  readonly files: RewrittenFiles;
  /**
   * Rows to review by hand, at most 1,000: those that contain an erased string in a field that was not erased, even in
   * tables that are not defined any more, and remaining rows that once referenced the erased row.
   */
  readonly remaining: readonly { readonly table: string; readonly key: unknown }[];
  /** The rows of the tables in `keep` that were linked to the row, and would be in `remaining`; at most 1,000. */
  readonly kept: readonly { readonly table: string; readonly key: unknown }[];
  /**
   * The event types, commands and `meta` properties about the row that may hold personal data which a string search
   * cannot recognise, and that declare no personal fields.
   */
  readonly undeclared: readonly UndeclaredData[];
  /** The stored tables that this release does not define. They were only searched for the erased strings. */
  readonly undefinedTables: readonly string[];
  /** The oldest batch that was read. Strings that the row had only in earlier batches are unknown. */
  readonly historyFrom: number;
  /** Open views of older states, which show the old values until they are closed. */
  readonly holders: readonly Holder[];
  /**
   * Descriptions of other places that may still hold the values, such as backups and background projections. It
   * names each subscription of this store that has earlier messages unacknowledged; one with `handleMessages` only
   * while its handler is running. In a cluster, these are the subscriptions on the leader.
   *
   * In PostgreSQL, `vacuum (full, analyze)` blocks the log while it runs. If the server logs statements, as with
   * `log_statement` or `log_min_duration_statement`, its log has the written batches too: set
   * `log_parameter_max_length = 0` to leave them out. A mirror's database keeps old values for a while, too. A browser
   * can keep them until it compacts its files.
   */
  readonly notReached: readonly string[];
}

export interface EraseMethod<S extends Tables> {
  /**
   * Erases a row, or some of its fields, from the current state and from all history, for example to delete a person's
   * data on request. The values are also removed from events, `meta`, transaction ids, projections and the log's files.
   * Transactions and followers continue during the erasure.
   *
   * If the folds of a background projection fail on the erased log, it tells `onError`, discards its rows and starts
   * over. A stopped one is emptied.
   *
   * An event stream that is named after the person is removed, such as `user-u1` when the whole row is erased. Its
   * events stay in their batches, and its stream position falls to 0.
   *
   * - A second erasure of a key can report `isComplete` while rows listed in the first receipt remain. Act on the first
   *   receipt.
   * - Pending deliveries are sent with the replacements. If a farewell email needs the address, await
   *   `store.effects.idle()` first.
   * - Without a recorded input, memoir only searches a command's stored result for the erased strings. Numbers and
   *   dates remain, and the receipt does not report them. Keep personal values out of the results and rejections of
   *   commands.
   * - Numbers and dates survive if their definition was removed. An event type, an event field or a table that the
   *   release no longer defines is only searched for strings. So is the dropped table of a projection. Erase before you
   *   remove them.
   * - An erasure can be refused. With `BatchTooLarge`, first delete the dependent rows in several transactions. With
   *   `SchemaIncompatible`, a migration would bring a value back from old batches. Erase the whole row if its key has
   *   stayed the same, or first delete those batches.
   * - An erasure reads the whole log several times. The first one in a folder also rewrites all of it, so the disk
   *   needs room for a second copy.
   * - A replica that misses the erasure throws `LineageChanged`: restore it from a snapshot. If the row had been
   *   deleted earlier, the replica cannot tell, and keeps its history.
   * - A running or failed rebuild does not block an erasure. A running `store.rebuild` rejects with `WaitAborted`.
   * - A background projection corrects itself afterwards: call its `waitFor` with the receipt's `offset`.
   *
   * A log in etcd or JetStream cannot be rewritten. You can replace it instead, but you lose its whole history:
   *
   * 1. Change or delete the row.
   * 2. Commit any other transaction, because a snapshot contains the newest batch.
   * 3. Run `await store.restore(await store.snapshot().toBytes())`.
   *
   * @param row the table and the primary key
   * @param options the replacement values of the erased fields, and other settings; see {@link EraseOptions}
   * @returns once the log is rewritten, a receipt whose `isComplete` says if some may remain
   * @throws (rejects) `RowNotFound` if `fields` is given for a deleted row; the errors of `transact`;
   *   `SchemaIncompatible` if a migration step would bring a value back, or if an older definition does not allow a
   *   replacement value; `Conflict` if the row keeps changing; `DefinitionInvalid` for an invalid declaration of
   *   personal fields; `OptionInvalid` for invalid options, or if the log cannot be rewritten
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

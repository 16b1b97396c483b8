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
   * The places in which the person's own data are erased too. Data are the person's own if a reference or a declaration
   * says so, if the person ran their command or is the `actor` of their `meta`, or if a field in `by` holds, as a whole
   * value or an item of a list, the row's key, one of its unique values or one of `texts`. Several fields in `by` can
   * also hold a compound key, in its order. For `all:streams`, `by` names prefixes. `by: []` adds no link. For a field,
   * `by` alone decides, and is required if its table or event has no link, or several links, to the row's table.
   *
   * For example, `{ place: 'event:Ordered.sendTo', by: 'user' }` erases `sendTo` in the `Ordered` events whose `user`
   * is the person. `ErasureRefused` suggests a `by`, but check it: an order can name the person as its clerk, while the
   * address belongs to the customer.
   *
   * | place               | what the person's own data lose                                                          |
   * | ------------------- | ---------------------------------------------------------------------------------------- |
   * | `table.field`       | the field: it is removed, or gets null, `'erased'` or an empty value, or else `value`    |
   * | `event:Type.field`  | the same, also in timers and deliveries                                                  |
   * | `command:name`      | the recorded input and user, the stored result, and the strings in a timer's input       |
   * | `projection:name`   | the row's strings, in a projection that cannot be recomputed; a row whose key has one    |
   * | `all:meta`          | the row's strings                                                                        |
   * | `all:ids`           | ids of transactions and commands, and keys of timers, become hashes                      |
   * | `all:streams`       | the name of a stream: its events stay in their batches, and its position falls to 0      |
   * | `all:results`       | stored results of commands, the person's sessions, and the errors of parked work         |
   * | `all:undefined`     | the row's strings in fields and events that are not defined; rows of dropped tables      |
   *
   * With `fields`, only data that have an erased value lose anything. `all:ids` also covers other people's transactions
   * and commands, since a hash prevents a repeat as the id did. In `meta`, results, projections and undefined data, an
   * identifier that is a whole string, and neither a word nor a number, is replaced even without a link.
   *
   * These rules apply to links:
   *
   * - `by` takes top-level fields. For a command that only its user should link to the person, pass `by: []`.
   * - An identifier that is neither a word nor a number matches in any letter case.
   * - A unique value that another row has also had identifies nobody.
   * - A link by a value ends when that value is erased, so link by the key where you can.
   * - `all:streams` matches a name that consists of a prefix and the key or a unique value. If that key or value is a
   *   number or a single word, name the prefix in `by`, or pass `by: ''` if the key is the whole name.
   *
   * Erasing strings from a timer's input can park the timer.
   */
  readonly eraseIn?: readonly (
    | string
    | { readonly place: string; readonly value?: unknown; readonly by?: string | readonly string[] }
  )[];
  /**
   * The places in which values may stay: because they must, as in invoices, or because other people use the same words
   * there. Besides the places of `eraseIn`, it takes a whole `table` or `event:Type`, and `mirror:name` for a mirror
   * with kept events that the erasure cannot reach. A place can be in both lists.
   *
   * A table whose rows stay although they have referred to the erased row must be named here or in `eraseIn`, as a
   * whole or by a field. A background projection that cannot be recomputed must be named here.
   */
  readonly keep?: readonly string[];
  /** Further strings that identify the person, such as a full name. They are searched for, and count for `by`. */
  readonly texts?: readonly string[];
  /** Metadata for the batch of the erasure, as in `transact`. The store adds the property `erases`. */
  readonly meta?: Meta;
  /** Changes nothing: it is refused like the erasure, or returns its receipt with a `preview`. Default: false. */
  readonly dryRun?: boolean;
}

/** A place in which an erasure has found values of the row, or cannot rule them out. */
export interface ErasurePlace {
  /** Its name, as `eraseIn` and `keep` take it. */
  readonly place: string;
  /** The number of rows, or else of batches. */
  readonly count: number;
  /** The first ten offsets at which they occur. */
  readonly offsets: readonly number[];
  /** `eraseIn` if that would erase some of them, and `keep` if some would remain even then. */
  readonly options: readonly ('eraseIn' | 'keep')[];
  /** The fields that have held an identifier of the person, and that `eraseIn` needs as the `by` of this place. */
  readonly by?: readonly string[];
  /** Other fields that have held one, perhaps by chance. Leaves out names that no schema defines, which may be data. */
  readonly possiblyBy?: readonly string[];
}

/** What `erase` has changed, and what it has left. */
export interface ErasureReceipt {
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
   * Reading such a state as recorded throws `ProjectionStale`, also in `history` and `diff`. Change streams have a
   * deletion where the gap begins.
   */
  readonly lostHistory: readonly {
    readonly projection: string;
    /** The number of row versions that are removed from the log. */
    readonly versions: number;
    /** The inclusive ranges of offsets at which the recorded rows cannot be read afterwards. */
    readonly states: readonly { readonly from: number; readonly to: number }[];
  }[];
  /**
   * The names of the projections that could not be recomputed, including those started with `store.project`. The call
   * has named them in `eraseIn` or `keep`. They have folded the erasure like any other change.
   *
   * That happens if the log has lost its first batches, or a projection keeps its rows by `skipBackfill` or `keepRows`.
   * With `eraseIn`, its past can then lack rows without an error.
   */
  readonly searched: readonly string[];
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
  /** The places of `keep` in which values have stayed. */
  readonly kept: readonly ErasurePlace[];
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
   * data on request. Declared personal fields, projections and the log's files lose the values too. Transactions and
   * followers continue during the erasure.
   *
   * Other data change only in the places that `eraseIn` names. If values would remain in a place that `keep` does not
   * name, the erasure is refused with `ErasureRefused`, and changes nothing. Its `places` say where. Whenever the call
   * rejects, the store has not changed, unless the error is `OutcomeUnknown`.
   *
   * The search for the row's strings matches whole words in any letter case, also inside longer strings. Short strings,
   * strings that another row shares, numbers and dates count only in data about the row. The strings of rows that are
   * erased by `cascade` are searched for too, unless another row had them first; to erase such a string from an event,
   * declare its field in `personal`, or name the field in `eraseIn`.
   *
   * If the folds of a background projection fail on the erased log, it tells `onError`, discards its rows and starts
   * over. A stopped one is emptied.
   *
   * - Pending deliveries are sent with the replacements. If a farewell email needs the address, await
   *   `store.effects.idle()` first.
   * - Numbers and dates are found only in data that have the key of the row. Declare the fields that hold them, and
   *   erase before you remove a definition.
   * - With `BatchTooLarge`, first delete the dependent rows in several transactions.
   * - With `SchemaIncompatible`, a migration would bring a value back from old batches. Erase the whole row if its key
   *   has stayed the same, or first delete those batches: call `compact`, and then save two snapshots, each after a
   *   further transaction.
   * - If the definitions cannot read old batches because they omit an alias or a default, add that alias or default
   *   again. If a newer release has migration steps for an event that would change, erase with that release.
   * - An erasure reads the whole log several times. The first one in a folder also rewrites all of it, so the disk
   *   needs room for a second copy.
   * - A replica that misses the erasure throws `LineageChanged`: restore it from a snapshot. If the row had been
   *   deleted earlier, the replica cannot tell, and keeps its history.
   * - A running or failed rebuild does not block an erasure. A running `store.rebuild` rejects with `WaitAborted`.
   * - A background projection corrects itself afterwards: call its `waitFor` with the receipt's `offset`.
   *
   * Old files still contain the tables and fields that a release has dropped. An erasure treats them as follows:
   *
   * - A dropped table loses the person's own rows if `eraseIn` has `all:undefined`. It loses all its rows if the log
   *   has had a projection that this release lacks, since they may be derived from erased values.
   * - A dropped table with the name of the erased row's table loses its row with the same key, even if you erase only
   *   `fields`.
   * - A dropped field with the name of an erased or declared field loses its value.
   * - A dropped table of a projection that still exists is only searched for strings, and is not recomputed.
   *
   * A log in etcd or JetStream cannot be rewritten. You can replace it instead, but you lose its whole history:
   *
   * 1. Change or delete the row.
   * 2. Commit any other transaction, because a snapshot contains the newest batch.
   * 3. Run `await store.restore(await store.snapshot().toBytes())`.
   *
   * @param row the table and the primary key
   * @param options the replacement values of the erased fields, and other settings; see {@link EraseOptions}
   * @returns once the log is rewritten, a receipt
   * @throws (rejects) `ErasureRefused`; `RowNotFound` if `fields` is given for a deleted row; the errors of `transact`;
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

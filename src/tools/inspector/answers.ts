// The answers of the inspector, in JSON. Its page is their only reader, and comes with the same version of memoir.

/**
 * A stored value, truncated for display. A list or object has its full length, and as many items as fit. Dates, bytes
 * and bigints are tagged, since JSON lacks them. Objects are lists of pairs, so that a field `__proto__` is safe.
 */
export type Shown =
  | string
  | number
  | boolean
  | null
  /** A part of a longer text; without `from`, its beginning. */
  | { readonly text: string; readonly length: number; readonly from?: number }
  /** In milliseconds since 1970. */
  | { readonly date: number }
  /** A part of the bytes, in hexadecimal. */
  | { readonly bytes: string; readonly length: number; readonly from?: number }
  /** A number that JSON cannot represent, such as `12n` and `NaN`, or a time in UTC. */
  | { readonly special: string }
  | { readonly list: readonly Shown[]; readonly length: number }
  | { readonly fields: Fields; readonly length: number };

export type Fields = readonly (readonly [name: string, value: Shown])[];

/** The tables and queries that there are. */
export interface Schema {
  /** Changes with the tables, their fields and indexes, the event types, and the queries. */
  readonly schemaId: string;
  readonly title: string;
  readonly canUndo: boolean;
  readonly hasSql: boolean;
  readonly tables: readonly TableInfo[];
  /** The names of the program's queries. */
  readonly queries: readonly string[];
}

export interface TableInfo {
  readonly name: string;
  /** The fields of the primary key. */
  readonly key: readonly string[];
  readonly isSystem?: true;
  /** For a derived table: its projection, with the tables and the event types that it reads. */
  readonly projection?: {
    readonly name: string;
    readonly sources: readonly string[];
    readonly events: readonly string[];
  };
  /** The indexes besides the primary key, each with the parts that it orders rows by. */
  readonly indexes: readonly { readonly name: string; readonly order: readonly string[]; readonly partial: boolean }[];
}

/** The newest and the oldest readable batch. */
export interface Bounds {
  readonly lineage: string;
  readonly head: number;
  readonly floor: number;
  readonly lastErasure: number;
  /** True if the store takes no more batches. */
  readonly isClosed?: boolean;
}

/** A summary of the state after a batch. */
export interface MomentInfo extends Bounds, Pick<Schema, 'schemaId'> {
  readonly offset: number;
  /** If a time was asked for: the number of batches in that millisecond. */
  readonly batchesAtTime?: number;
  /** The tables, event types and fields that the log has, and the definitions lack. */
  readonly hidden: readonly string[];
  /** Absent for the state before the oldest readable batch. */
  readonly batch?: BatchLine;
  /** The number of rows by table. For a state that is not in memory, only the requested table is counted. */
  readonly sizes: readonly (readonly [table: string, rows: number])[];
}

/** A batch in a list. */
export interface BatchLine {
  readonly offset: number;
  readonly at: number;
  /** The transaction id. Absent if memoir generated it. */
  readonly id?: string;
  readonly meta: Fields;
  /** How many rows it changed. */
  readonly changes: number;
  /** The batch's first few changes. */
  readonly first: readonly ShownChange[];
  /** The types of its first events. */
  readonly events: readonly string[];
  readonly eventCount: number;
}

export interface ShownChange {
  readonly table: string;
  readonly key: string;
  readonly keyParts: readonly Shown[];
  readonly kind: 'insert' | 'update' | 'delete';
  /** The fields that differ. */
  readonly fields: readonly FieldChange[];
}

export interface FieldChange {
  /** A path, such as `address.city` or `tags.0`. */
  readonly name: string;
  /** The old value. Absent if the row did not have the field. */
  readonly before?: Shown;
  readonly after?: Shown;
  /** The values also differ after the parts that are shown. */
  readonly differsLater?: true;
  /** On the last one of a list that was cut: how many are left out. */
  readonly more?: number;
}

/** A part of the rows of a table. */
export interface RowsAnswer {
  readonly offset: number;
  /** The total number of rows in the table. */
  readonly size: number;
  readonly rows: readonly ShownRow[];
  /** Where the next rows begin. If there are fewer rows than asked for, the search goes on from there. */
  readonly next?: string;
  readonly searched: number;
}

export interface ShownRow {
  /** The primary key, as `encodeKey` encodes it, in base64url. */
  readonly key: string;
  readonly fields: Fields;
  /** The fields that have changed since the moment that was shown before; `new` if the row did not exist. */
  readonly changed?: 'new' | readonly string[];
  /** The position of the row when sorted by a field; the order of these strings is that of the rows. */
  readonly position?: string;
  /** The rows that this row refers to. Absent if there are none. */
  readonly links?: readonly RowLink[];
}

/** The row that some fields refer to. */
export interface RowLink {
  readonly fields: readonly string[];
  readonly table: string;
  readonly key: string;
}

/** A row with its history. */
export interface RowAnswer extends Pick<ShownRow, 'links'> {
  readonly offset: number;
  readonly keyParts: readonly Shown[];
  /** Absent if the row does not exist at this offset. */
  readonly fields?: Fields;
  /** Newest first. */
  readonly history: readonly RowEvent[];
  /** True if `history` is truncated to the changes around this offset. */
  readonly isCut: boolean;
}

export interface RowEvent extends Pick<ShownChange, 'kind' | 'fields'>, Pick<BatchLine, 'offset' | 'at' | 'meta'> {}

/** A part of a value as text. */
export interface TextAnswer {
  readonly text: string;
  readonly length: number;
}

/** A part of the log, newest first. */
export interface BatchesAnswer {
  readonly batches: readonly BatchLine[];
  /** The cursor for the next page, which has the batches before this offset. */
  readonly next?: number;
  /** On the last page: true if there were older ones, which are no longer retained. */
  readonly isTruncated?: boolean;
}

/** A batch, with a part of its changes and of its events. */
export interface BatchAnswer extends BatchLine {
  readonly from: number;
  readonly shown: readonly ShownChange[];
  readonly eventData: readonly { readonly type: string; readonly stream?: string; readonly data: Shown }[];
  /** The recorded command, if the batch has one. */
  readonly command?: Shown;
}

/** An event in the list of its stream. */
export interface StreamEventLine extends Pick<BatchLine, 'offset' | 'at'> {
  readonly position: number;
  readonly type: string;
  readonly data: Shown;
}

/** The first state for which a condition holds, or where the search goes on. */
export interface FindAnswer {
  readonly found?: number;
  readonly next?: number;
  /** States were left out, because the table belongs to a projection that was not up to date. */
  readonly hasGaps?: true;
}

/** The result of a query: rows if it is a list of objects. */
export interface QueryAnswer {
  readonly offset: number;
  readonly rows?: readonly Fields[];
  readonly value?: Shown;
  /** The number of items in the result. */
  readonly length: number;
}

/** The first rows of an SQL statement's result, or an error message. */
export type SqlAnswer =
  | {
      readonly offset: number;
      readonly columns: readonly string[];
      readonly rows: readonly Fields[];
      readonly hasMore: boolean;
    }
  | { readonly problem: string };

/** A page of chart points, oldest first, or an error message. */
export type SeriesAnswer =
  | {
      /** The time between two points, in ms. */
      readonly every: number;
      readonly points: readonly SeriesPoint[];
      /** The batch at which the chart begins, if a projection cannot be read before it. */
      readonly builtAt?: number;
      /** True if the interval is too short to cover all batches. */
      readonly isCut?: boolean;
      /** The parameters to add to the request for the rest. */
      readonly next?: Readonly<Record<string, number>>;
    }
  | { readonly problem: string };

export interface SeriesPoint {
  readonly offset: number;
  readonly at: number;
  readonly values: readonly (readonly [line: string, value: number])[];
}

/** Sizes, and who reads the store. */
export interface ActivityAnswer extends Bounds {
  readonly tables: readonly TableSize[];
  readonly logBytes: number;
  readonly pinnedBytes: number;
  readonly pins: readonly {
    readonly kind: string;
    readonly label: string;
    readonly offset: number;
    readonly ageMs: number;
    readonly bytes: number;
  }[];
  readonly subscribers: readonly {
    readonly kind: string;
    readonly label: string;
    readonly offset: number;
    readonly lag: number;
    readonly isStopped?: boolean;
    readonly parked?: number;
  }[];
  readonly projections: readonly ProjectionInfo[];
  readonly builds: readonly {
    readonly table: string;
    readonly index: string;
    readonly done: number;
    readonly of: number;
  }[];
}

export interface TableSize {
  readonly name: string;
  readonly rows: number;
  readonly past: number;
  readonly bytes: number;
  readonly indexes: readonly { readonly name: string; readonly entries: number; readonly bytes: number }[];
  /** The number of rows at evenly spaced offsets, oldest first. */
  readonly history: readonly number[];
}

export interface ProjectionInfo {
  readonly name: string;
  readonly head: number;
  readonly lag: number;
  readonly failure?: string;
  readonly parked: readonly { readonly offset: number; readonly error: string }[];
}

/** The answers by the name of the request. */
export interface Answers {
  readonly schema: Schema;
  readonly news: Bounds;
  readonly moment: MomentInfo;
  readonly rows: RowsAnswer;
  readonly row: RowAnswer;
  readonly value: TextAnswer;
  readonly batches: BatchesAnswer;
  readonly batch: BatchAnswer;
  /** Its `size` counts the current streams, at any offset. */
  readonly streams: RowsAnswer;
  readonly events: { readonly items: readonly StreamEventLine[] } & Omit<BatchesAnswer, 'batches'>;
  readonly find: FindAnswer;
  readonly query: QueryAnswer;
  readonly sql: SqlAnswer;
  readonly series: SeriesAnswer;
  readonly activity: ActivityAnswer;
  /** With `isRepeated`, an earlier request has written the batch at `offset`. */
  readonly undo: { readonly offset: number; readonly isRepeated?: true };
}

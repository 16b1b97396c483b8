import { toBase64Url } from '../../../codecs/bytes/base64url.js';
import { PRIMARY } from '../../../codecs/definitions/check-index.js';
import { toKey } from '../../../codecs/keys/key.js';
import { encodeKey } from '../../../codecs/keys/key-encoding.js';
import { tupleOf } from '../../../log/batch.js';
import type { Erasure } from '../../../log/erasure/erasures.js';

/** A string to erase (`old`), and its replacement (`by`). */
export interface OldText {
  readonly old: string;
  readonly by: string;
  /** False to search for it only in the person's own data, since it is short, or another row has had it. */
  readonly isEverywhere: boolean;
  /** True if another row has or had it in other letter case, so that only this spelling matches. */
  readonly isExact?: boolean;
}

/** A field with its new value, or without one if it is removed. */
export type FieldValue = readonly [name: string, value?: unknown];

/** A place in `eraseIn`. */
export interface ErasedPlace {
  readonly place: string;
  readonly value?: unknown;
  /** The fields that say whose the data are. */
  readonly by?: readonly string[];
}

/** How the history of a row changes. */
export interface RowPatch {
  readonly table: string;
  readonly key: unknown;
  /** Undefined if the whole row is removed. */
  readonly fields?: readonly FieldValue[];
  /** Only versions of the row with these values change. */
  readonly where?: readonly FieldValue[];
  /** The first offset to which the patch applies. Default: 0. */
  readonly from?: number;
  /** The offset at which the patch stops applying (exclusive). Default: the state after the erasure. */
  readonly to?: number;
}

/** What a batch erases, as plain data. Replicas get it as `meta.erases.old` of the batch; it is never in a log. */
export interface ErasurePlan {
  /** The row that is erased, followed by others that change with it. */
  readonly patches: readonly [RowPatch, ...RowPatch[]];
  readonly texts: readonly OldText[];
  /** Values of other rows that contain one of the texts. Occurrences of these values are left intact. */
  readonly spared: readonly string[];
  /** The `valueId`s that identify the person: the parts of the key, unique values, and the option `texts`. */
  readonly keys: readonly string[];
  /** The `valueId`s of the erased values that data with the key of the row must not keep. */
  readonly values: readonly string[];
  /** The places that the caller has named. */
  readonly eraseIn: readonly ErasedPlace[];
  /** The tables of projections whose rows are searched for the texts, in all states or in those before an offset. */
  readonly searched: readonly (readonly [table: string, before?: number])[];
  /** See `Findings`. This and the following members are set once the history is redacted. */
  readonly touched?: readonly (readonly [input: string, offset: number])[];
  /** The projection of each table in `searched`. A replica or a follower may have the table without its projection. */
  readonly owners?: readonly (readonly [table: string, projection: string])[];
  /** See `Redactor`. */
  readonly ownBatches?: readonly number[];
  /** See `TimerKeys`. */
  readonly timerKeys?: readonly (readonly [old: unknown, by: unknown])[];
  /** See `ErasedOutcomes`. */
  readonly outcomes?: readonly string[];
}

/** A plan with the offset of its batch. */
export interface CommittedPlan {
  readonly plan: ErasurePlan;
  readonly offset: number;
}

/** An erasure as a store passes it to its background projections. */
export interface StoreErasure extends Erasure {
  /** The erasure's plans. There can be several if a projection forwards the erasures of its source. */
  plans(): readonly CommittedPlan[];
}

/** Converts a primary key to a string. Equal keys of a table give equal strings. */
export function keyId(table: string, key: unknown): string {
  // A fast path for string keys. The quote prevents collisions with the Base64 ids below.
  if (typeof key === 'string') return `"${key}`;
  if (Array.isArray(key) && key.length === 1 && typeof key[0] === 'string') return `"${key[0]}`;
  return toBase64Url(encodeKey(toKey(tupleOf(key), { table, index: PRIMARY })));
}

/** An id for a row that is unique across all tables. */
export function rowId(table: string, key: unknown): string {
  return `${table.length} ${table}${keyId(table, key)}`;
}

/** Notifies running operations of an erasure whose values this process does not know. */
export const FOREIGN_ERASURE: StoreErasure = {
  batch: (batch) => batch,
  meta: (meta) => meta,
  text: () => 'erased',
  plans: () => [],
};

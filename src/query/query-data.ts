/**
 * A value in `QueryData`. Values that JSON lacks are objects with one property, as in memoir's JSON codec. `$date` is
 * in ms since 1970, `$bytes` is base64url, and `$number` is for NaN and the infinities.
 */
export type ValueData =
  | string
  | number
  | boolean
  | null
  | { readonly $date: number }
  | { readonly $bigint: string }
  | { readonly $bytes: string }
  | { readonly $number: string }
  | { readonly $param: string };

/** A condition, or a part of a condition, in `QueryData`. */
export type ConditionData = ValueData | readonly ConditionData[] | { readonly [name: string]: ConditionData };

/** For each name: a field, or an object such as `{ day: 'createdAt' }`. */
type GroupKeysData = Readonly<Record<string, string | Readonly<Record<string, string>>>>;

/** The options of a query, or of its related rows in `with`, as plain data. */
export interface SelectionData {
  readonly where?: ConditionData;
  readonly select?: readonly string[];
  readonly with?: Readonly<Record<string, true | SelectionData>>;
  /**
   * The keys to group by. Several named keys are a list with one key per item, because their order sorts the groups.
   */
  readonly groupBy?: readonly (string | GroupKeysData)[] | GroupKeysData;
  readonly measures?: Readonly<Record<string, 'count' | Readonly<Record<string, string>>>>;
  readonly having?: ConditionData;
  /** One field in each item, because JSON does not promise to keep the order of properties. */
  readonly orderBy?: readonly Readonly<Record<string, 'asc' | 'desc'>>[];
  readonly after?: ValueData;
  readonly before?: ValueData;
  readonly offset?: ValueData;
  readonly limit?: ValueData;
}

/** A query as plain data that survives JSON unchanged. */
export interface QueryData extends SelectionData {
  readonly from: string;
}

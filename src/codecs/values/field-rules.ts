/**
 * What a schema library supplies to the generated function of a table. A schema with conditions across
 * fields has none.
 */
export interface FieldRules {
  readonly fields: readonly FieldRule[];
  /** The values that the code of the fields uses, by name. */
  readonly scope: Readonly<Record<string, unknown>>;
}

export interface FieldRule {
  readonly name: string;
  readonly optional: boolean;
  /** An expression of `item` and `limits`: a copy of `item` in normal form. Otherwise it is undefined, or throws. */
  readonly code: string;
  /** An expression for the value of an omitted field. */
  readonly byDefault?: string | undefined;
}

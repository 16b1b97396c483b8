import type { Derived, Input, KeyField, KeyOf, PrimaryKey, Table } from './table-types.js';

/** What happens to the rows that refer to a deleted row: see {@link Reference}. */
export type OnDelete = 'restrict' | 'cascade' | 'setNull';

type Target = (() => Table) | 'self';

/**
 * A reference (foreign key): some fields of each row hold the primary key of a row that must exist. Replicas and
 * `restore` do not check references.
 *
 * A reference uses an index that begins with its fields, or else creates a hidden index. To scan by these fields,
 * define the index yourself. The changes that `cascade` and `setNull` make are part of the batch, so subscribers and
 * projections see them. The table of a projection can neither have references nor be referenced.
 */
export interface Reference<R, To = Target> {
  /**
   * The foreign key fields, in the order of the referenced table's primary key. If one of them is missing or null in a
   * row, that row references nothing.
   */
  readonly fields: readonly KeyField<R>[];
  /**
   * A function that returns the referenced table, which can therefore be defined later in the file; `'self'` for a
   * reference within one table. If two tables reference each other, TypeScript needs an explicit return type on one of
   * the functions: `to: (): Table<Team, string> => teams`.
   */
  readonly to: To;
  /**
   * What happens when a referenced row is deleted. `restrict` (the default) refuses the deletion; `cascade` also
   * deletes the referencing rows; `setNull` sets their foreign key fields to null.
   */
  readonly onDelete?: OnDelete;
  /**
   * Checks the reference at the end of the transaction instead of after each statement. Default: false. With it, one
   * transaction can delete a referenced row, insert it under a new key, and update the rows that refer to it.
   */
  readonly deferrable?: boolean;
  /**
   * What happens if stored rows already violate the reference when the store is opened. With `refuse` (the default),
   * opening fails. With `report`, `onError` receives an error that lists the rows, and only new writes are checked.
   *
   * A row that violates the reference can still be updated, as long as the fields of the reference stay the same.
   * Replicas and `restore` do not check references.
   */
  readonly existing?: 'refuse' | 'report';
}

/** A reference whose `to` accepts any object, so that `Checked` can give a readable type error for a wrong `to`. */
export type GivenReference<R> = Reference<R, Target | object>;

/** The type of `references` for a table without any. */
export type NoReferences = Readonly<Record<never, never>>;

/**
 * The `references` option of `table`.
 *
 * @typeParam P the primary key
 * @typeParam F the references
 */
export interface ReferenceOptions<R, P, F> {
  /** The table's foreign keys, by name; see {@link Reference}. */
  readonly references?: F & NoInfer<{ readonly [N in keyof F]: Checked<R, P, F[N]> }>;
}

/**
 * Type-checks a reference. A valid one keeps its general type, so that editors suggest the remaining options. For an
 * invalid one, the type of `fields` becomes an error message. The message goes on `fields` because a compiler error at
 * `to` would begin with the whole type of the table.
 */
type Checked<R, P, F> = F extends {
  readonly fields: infer N extends readonly unknown[];
  readonly to: infer T;
}
  ? CheckedTarget<KeyIn<R, N>, R, P, T, CheckedAction<R, N, F>>
  : unknown;

/** The tuple type of the foreign key fields `N`, without null and undefined. */
type KeyIn<R, N extends readonly unknown[]> = {
  readonly [I in keyof N]: N[I] extends keyof R ? Exclude<Input<R[N[I]]>, null | undefined> : never;
};

type CheckedTarget<Held, R, P, T, IfValid> = [T] extends [() => Derived]
  ? { readonly fields: 'the table of a projection cannot be referenced' }
  : [T] extends [Target]
    ? [Held] extends [AnyTuple<TargetKey<R, P, T>>]
      ? IfValid
      : { readonly fields: 'these fields must have the types of the referenced primary key' }
    : { readonly fields: '`to` must be a function that returns a table' };

type TargetKey<R, P, T> = T extends () => infer To ? KeyOf<To> : PrimaryKey<R, P>;

/** A primary key as a tuple; any tuple if the type of the key is not known. */
type AnyTuple<K> = unknown extends K ? readonly unknown[] : [K] extends [readonly unknown[]] ? K : readonly [K];

type CheckedAction<R, N, F> = F extends { readonly onDelete: 'setNull' }
  ? N extends readonly NullableField<R>[]
    ? GivenReference<R>
    : { readonly fields: 'setNull needs fields that allow null' }
  : GivenReference<R>;

type NullableField<R> = { [F in keyof R]: null extends R[F] ? F : never }[keyof R];

/** A checked reference. The table that it refers to may not be defined yet. */
export interface ReferenceDefinition {
  readonly name: string;
  readonly fields: readonly string[];
  /** Returns the table that it refers to; undefined for its own table. */
  readonly to: (() => unknown) | undefined;
  readonly onDelete: OnDelete;
  readonly deferrable: boolean;
  readonly existing: 'refuse' | 'report';
}

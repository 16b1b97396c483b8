import type { Derived, Input, KeyField, KeyOf, PrimaryKey, Table } from './table-types.js';

/** What happens to the rows that refer to a deleted row: see {@link Reference}. */
export type OnDelete = 'restrict' | 'cascade' | 'setNull';

/** A reference (foreign key): some fields of each row hold the primary key of a row that must exist. */
export interface Reference<R> {
  /**
   * The fields, in the order of the primary key that they hold. A row in which one of them is missing or null refers to
   * nothing.
   */
  readonly fields: readonly KeyField<R>[];
  /**
   * Returns the table that is referred to, which may be defined further down; `'self'` is the table itself. If two
   * tables refer to each other, TypeScript needs a return type in one of them: `to: (): Table<Team, string> => teams`.
   */
  readonly to: (() => Table) | 'self';
  /**
   * When a row is deleted: `restrict`, the default, refuses that while other rows refer to it; `cascade` deletes them,
   * too; `setNull` sets their fields to null.
   */
  readonly onDelete?: OnDelete;
  /** Checks the reference at the end of the transaction, not at each statement. Default: false. */
  readonly deferrable?: boolean;
  /**
   * What to do if stored rows already break the reference when a store is opened: `refuse`, the default, fails;
   * `report` passes an error that lists the rows to `onError`, and checks only new writes.
   */
  readonly existing?: 'refuse' | 'report';
}

/** The type of `references` for a table without any. */
export type NoReferences = Readonly<Record<never, never>>;

/** The options of a table that depend on other tables. @typeParam P the primary key @typeParam F the references */
export interface ReferenceOptions<R, P, F> {
  /** References to the rows of other tables, by name; see {@link Reference}. */
  readonly references?: F & NoInfer<{ readonly [N in keyof F]: Checked<R, P, F[N]> }>;
}

/** `unknown` if a reference is valid; otherwise its invalid property, with a type that says why. */
type Checked<R, P, F> = F extends {
  readonly fields: infer N extends readonly unknown[];
  readonly to: infer T;
}
  ? CheckedTarget<KeyIn<R, N>, R, P, T> & CheckedAction<R, N, F>
  : unknown;

/** The key that the fields hold if none is null. */
type KeyIn<R, N extends readonly unknown[]> = {
  readonly [I in keyof N]: N[I] extends keyof R ? Exclude<Input<R[N[I]]>, null | undefined> : never;
};

type CheckedTarget<Held, R, P, T> = [T] extends [() => Derived]
  ? { readonly to: 'the table of a projection cannot be referenced' }
  : [Held] extends [AnyTuple<T extends () => infer To ? KeyOf<To> : PrimaryKey<R, P>>]
    ? unknown
    : { readonly to: 'the types of the fields differ from those of the primary key of this table' };

/** A primary key as a tuple; any tuple if the type of the key is not known. */
type AnyTuple<K> = unknown extends K ? readonly unknown[] : [K] extends [readonly unknown[]] ? K : readonly [K];

type CheckedAction<R, N, F> = F extends { readonly onDelete: 'setNull' }
  ? N extends readonly NullableField<R>[]
    ? unknown
    : { readonly onDelete: 'setNull needs fields that allow null' }
  : unknown;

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

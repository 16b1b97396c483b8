import type { Input } from '../definitions/table-types.js';
import type { Codec, TypeOf } from '../values/codec.js';
import type { StandardSchema } from './standard-schema.js';

/** A runtime type for rows, events and other values: an io-ts codec or a Standard Schema. */
export type Schema = Codec | StandardSchema;

declare const input: unique symbol;

/** Carries the input type of the Standard Schema that a definition was made from. */
export interface Takes<W> {
  /** For type inference only; absent at run time. */
  readonly [input]?: W;
}

/** The input type of a Standard Schema; `unknown` for an io-ts codec, whose values are written as they are read. */
export type StandardInput<C> = C extends { readonly '~standard': { readonly types?: infer T } }
  ? NonNullable<T> extends { readonly input: infer I }
    ? DeepReadonly<I>
    : unknown
  : unknown;

/** What callers pass to write an `R`: the input `W` of its Standard Schema, if it has one. */
export type Written<R, W> = unknown extends W ? Input<R> : W;

/**
 * The type that you pass when you write a value of a schema or an `event`: `WrittenOf<typeof Task>`. For a Standard
 * Schema, this is its input type, which can differ from the stored type, `TypeOf`.
 */
export type WrittenOf<C> = Written<TypeOf<C>, typeof input extends keyof C ? TakenBy<C> : StandardInput<C>>;

type TakenBy<C> = C extends Takes<infer W> ? W : unknown;

/** Inputs are only read, so callers may pass read-only arrays, such as those of a row. */
type DeepReadonly<T> = T extends string | number | bigint | boolean | Date | Uint8Array
  ? T
  : T extends readonly (infer E)[]
    ? E[] extends T
      ? readonly DeepReadonly<E>[]
      : { readonly [I in keyof T]: DeepReadonly<T[I]> }
    : T extends object
      ? { readonly [F in keyof T]: DeepReadonly<T[F]> }
      : T;

/**
 * Refuses a Standard Schema whose output is not among its inputs. Any io-ts codec passes. For a valid schema, this is
 * `unknown`, because TypeScript 5 exceeds its depth limit on the intersection of an ArkType schema with an object.
 */
export type AcceptsOwnOutput<C> = [TypeOf<C>] extends [StandardInput<C>]
  ? unknown
  : {
      readonly '~standard'?: {
        readonly 'the schema must accept its own output, because an update validates the stored row': never;
      };
    };

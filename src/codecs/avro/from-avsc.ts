import { checkFlag, checkOptions } from '../../platform/errors.js';
import { isPlainObject } from '../values/plain-data.js';

/** The options of `fromAvsc`. */
export interface FromAvscOptions {
  /** Omits the fields of records that are null, which is how Avro writes an optional field. Default: false. */
  readonly omitNulls?: boolean;
}

/**
 * Copies a value that avsc has decoded to plain data, which a table or an event accepts. At any depth, records become
 * plain objects, wrapped unions become their values, and Buffers become Uint8Arrays.
 *
 * It does not validate. The values of your logical types and custom longs, such as Dates and bigints, stay as they are.
 * So do records that were decoded with avsc's `omitRecordMethods`, because nothing identifies them as records.
 *
 * @param value a value from avsc 5, such as the result of `type.fromBuffer`
 * @returns the plain value, with the type that the caller expects
 *
 * @example
 * ```ts
 * import avsc from 'avsc';
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { fromAvsc } from 'memoir/avro';
 *
 * const type = avsc.Type.forSchema({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'string' }] });
 * const message = type.toBuffer({ id: 'o1' });
 *
 * const store = createStore({ tables: { orders: table(t.type({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.orders.insert(fromAvsc(type.fromBuffer(message))));
 * console.log(store.now().orders.get('o1')); // { id: 'o1' }
 * ```
 */
export function fromAvsc<A = unknown>(value: unknown, options: FromAvscOptions = {}): A {
  checkOptions('fromAvsc', options, ['omitNulls']);
  return toPlain(value, checkFlag('omitNulls', options.omitNulls)) as A;
}

/** avsc generates a class for each record and each branch of a wrapped union, and puts the Avro type on it. */
interface AvscPrototype {
  readonly constructor?: { readonly type?: { readonly typeName?: string } };
  /** Only branches have this method. */
  readonly unwrap?: (this: object) => unknown;
}

function toPlain(value: unknown, omitNulls: boolean): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map((item) => toPlain(item, omitNulls));
  // `instanceof` would not work, because the program has its own copy of avsc.
  const prototype = Object.getPrototypeOf(value) as AvscPrototype | null;
  const isFromAvsc = prototype?.constructor?.type?.typeName !== undefined;
  if (isFromAvsc && prototype.unwrap !== undefined) return toPlain(prototype.unwrap.call(value), omitNulls);
  if (!isFromAvsc && !isPlainObject(value)) return value;
  const entries = Object.entries(value).map(([name, item]) => [name, toPlain(item, omitNulls)] as const);
  return Object.fromEntries(isFromAvsc && omitNulls ? entries.filter(([, item]) => item !== null) : entries);
}

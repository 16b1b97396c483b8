import { generateShared } from '../../platform/runtime/generated-code.js';
import type { ByteReader } from './byte-reader.js';
import { ValueError } from './value-error.js';

/** A type in the JSON form of an Avro schema. */
export type AvroType = string | AvroType[] | ComplexType;

export interface ComplexType {
  readonly type: AvroType;
  readonly name?: string;
  readonly items?: AvroType;
  readonly values?: AvroType;
  readonly fields?: readonly { readonly name: string; readonly type: AvroType }[];
}

/** Moves a reader past a value. On malformed bytes, it may throw, or stop anywhere, even beyond the reader's end. */
export type Skipper = (from: ByteReader) => void;

// The code follows "Binary Encoding" in the Avro specification. Its only text from the schema is quoted names.

/** Reads a length or a count into `n`. Most take one byte. */
const COUNT =
  'if (((n = bytes[at++]) & 0x81) === 0) n >>= 1; else { from.at = at - 1; n = from.count(); at = from.at; }';
const VARINT = 'while (bytes[at++] > 0x7f);';
const COUNTED = `${COUNT} at += n;`;

const PRIMITIVES: readonly (readonly [name: string, code: string])[] = [
  ['null', ''],
  ['boolean', 'at++;'],
  ['double', 'at += 8;'],
  ['long', VARINT],
  ['string', COUNTED],
  ['bytes', COUNTED],
];

/** Compiles a skipper. Returns undefined if code cannot be generated, or for a type that memoir does not write. */
export function avroSkipper(type: AvroType): Skipper | undefined {
  const builder = new SkipCode();
  const body = builder.of(type);
  if (!builder.isSupported) return undefined;
  const code = `(() => {
    ${builder.functions.join('\n')}
    return (from) => { const { bytes } = from; let { at } = from, n = 0; ${body} from.at = at; };
  })()`;
  return generateShared<Skipper>(code, { invalidBranch });
}

/** Like a `Skipper` of a record, and returns an object with only its key fields. */
export type KeyReader = (from: ByteReader) => Readonly<Record<string, unknown>>;

/** The code that reads a key field, by the kind of its shape. */
const KEY_CODE = new Map([
  ['string', 'from.string()'],
  ['number', 'from.double()'],
  ['int', 'from.long()'],
]);

/**
 * Compiles a key reader. Returns undefined as `avroSkipper` does, and for other keys than strings and numbers.
 *
 * @param keys for each field of the record: its name and the kind of its shape, if it belongs to the key
 */
export function avroKeyReader(
  { fields }: ComplexType,
  keys: readonly ({ readonly name: string; readonly kind: string } | undefined)[],
): KeyReader | undefined {
  if (keys.some((key) => key !== undefined && !KEY_CODE.has(key.kind))) return undefined;
  const builder = new SkipCode();
  const steps = keys.map((key, i) =>
    key === undefined
      ? builder.of(fields![i]!.type)
      : `from.at = at; const key${i} = ${KEY_CODE.get(key.kind)}; at = from.at;`,
  );
  // In an object literal, this name would set the prototype.
  if (!builder.isSupported || keys.some((key) => key?.name === '__proto__')) return undefined;
  const properties = keys.flatMap((key, i) => (key === undefined ? [] : `${JSON.stringify(key.name)}: key${i}`));
  const code = `(() => {
    ${builder.functions.join('\n')}
    return (from) => {
      const { bytes } = from; let { at } = from, n = 0; ${steps.join('\n')} from.at = at;
      return { ${properties.join(', ')} };
    };
  })()`;
  return generateShared<KeyReader>(code, { invalidBranch });
}

/** Builds statements that move `at` past a value. */
class SkipCode {
  /** One for each record, since records can be recursive. */
  readonly functions: string[] = [];
  isSupported = true;
  readonly #named = new Map(PRIMITIVES);

  of(type: AvroType): string {
    if (typeof type === 'string') {
      this.isSupported &&= this.#named.has(type);
      return this.#named.get(type) ?? '';
    }
    if (Array.isArray(type)) {
      const cases = type.map((branch, i) => `case ${i}: ${this.of(branch)} break;`);
      return `${COUNT} switch (n) { ${cases.join('\n')} default: throw invalidBranch(); }`;
    }
    if (type.type === 'array') return inBlocks(this.of(type.items!));
    if (type.type === 'map') return inBlocks(COUNTED + this.of(type.values!));
    if (type.type === 'record') return this.#ofRecord(type);
    if (type.type !== 'enum') return this.of(type.type);
    this.#named.set(type.name!, VARINT);
    return VARINT;
  }

  #ofRecord({ name, fields }: ComplexType): string {
    const index = this.functions.push('') - 1;
    const call = `at = skip${index}(bytes, at, from);`;
    this.#named.set(name!, call);
    const body = fields!.map(({ type }) => this.of(type)).join('\n');
    this.functions[index] = `const skip${index} = (bytes, at, from) => { let n = 0; ${body} return at; };`;
    return call;
  }
}

function inBlocks(item: string): string {
  return `for (;;) { ${COUNT} if (n === 0) break; for (let left = n; left > 0; left--) { ${item} } }`;
}

function invalidBranch(): ValueError {
  return new ValueError('Damaged', 'has an invalid union branch');
}

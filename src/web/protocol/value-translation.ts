import { fromEnumValue } from '../../codecs/shapes/enum-value.js';
import { namedShapes } from '../../codecs/shapes/named-shapes.js';
import type { FieldShape, RecordShape, Shape } from '../../codecs/shapes/shape.js';
import { getOwn, setOwn } from '../../codecs/values/plain-data.js';
import { typeOf } from '../../query/engine/values.js';
import { scopeOf, typesOf, type Scope } from '../../query/language/catalog.js';
import { matchNames } from './match-names.js';

type Fields = Readonly<Record<string, unknown>>;
type Path = readonly string[];

export interface TranslationParts {
  /** Returns the former names of a field. @param path the field's path, in the server's names */
  readonly formerNamesOf: (path: Path) => readonly string[];
  /** Builds the error for a value or field that does not fit the client's table. @param path in the client's names */
  readonly misfit: (path: Path) => Error;
}

interface Parts extends TranslationParts {
  /** The client's options for nested fields, by path. */
  readonly nested: ReadonlyMap<string, { readonly aliases?: readonly string[] }>;
}

/** The types that the client or the server allows at one path in a row. */
interface Side extends Scope {
  readonly path: Path;
}

interface FieldNames {
  readonly ofServer: ReadonlyMap<string, string>;
  readonly ofClient: ReadonlyMap<string, string>;
}

/**
 * Translates the values at one place in a table's rows, from the server's definition to that of a client. It checks
 * values, not types, so that a new enum value stops only a client that would get it. The branches of a union are taken
 * together, so that each value is visited once, whatever shape a client describes.
 */
export class ValueTranslation {
  readonly #client: Side;
  readonly #server: Side;
  readonly #parts: Parts;
  /** The client's kinds of shapes, the values of its enums, and its records. */
  readonly #kinds: ReadonlySet<string>;
  readonly #literals: ReadonlySet<unknown>;
  readonly #records: readonly RecordShape[];
  readonly #fields = new Map<string, ValueTranslation>();
  readonly #elements = new Map<number | undefined, ValueTranslation>();
  #entries: ValueTranslation | undefined;
  #names: FieldNames | undefined;

  static ofRows(client: Shape, server: Shape, parts: TranslationParts): ValueTranslation {
    const sideOf = (shape: Shape): Side => ({ ...scopeOf([shape], namedShapes(shape)), path: [] });
    const nested = new Map(fieldsOf(sideOf(client)).flatMap((field) => field.nested ?? []));
    return new ValueTranslation(sideOf(client), sideOf(server), { ...parts, nested });
  }

  private constructor(client: Side, server: Side, parts: Parts) {
    this.#client = client;
    this.#server = server;
    this.#parts = parts;
    this.#kinds = new Set(client.shapes.map(({ kind }) => kind));
    this.#literals = new Set(
      client.shapes.flatMap((one) => (one.kind === 'enum' ? one.values.map(fromEnumValue) : [])),
    );
    this.#records = client.shapes.filter((one) => one.kind === 'record');
  }

  /** The client's name for a field of the server; undefined if it lacks the field. */
  clientNameOf(name: string): string | undefined {
    return this.#fieldNames().ofClient.get(name);
  }

  /** The client's names for a path of the server; undefined if it lacks the field. */
  clientPathOf([step, ...rest]: Path): Path | undefined {
    if (step === undefined) return [];
    const name = this.clientNameOf(step);
    const inner = name === undefined ? undefined : this.#field(name).clientPathOf(rest);
    return inner && [name!, ...inner];
  }

  /** The server's name for a field of the client; undefined if it lacks the field. */
  serverNameOf(name: string): string | undefined {
    return this.#fieldNames().ofServer.get(name);
  }

  /** Translates a path of a query, and finds the values at its end. @throws if the server lacks the field */
  follow(path: Path): { readonly path: Path; readonly values: ValueTranslation } {
    const [step, ...rest] = path;
    if (step === undefined) return { path, values: this };
    const name = this.serverNameOf(step);
    const isKey = name === undefined && hasAnyKeys(this.#client) && hasAnyKeys(this.#server);
    if (name === undefined && !isKey) throw this.#parts.misfit([...this.#client.path, step]);
    const inner = (isKey ? this.#entry() : this.#field(step)).follow(rest);
    return { path: [name ?? step, ...inner.path], values: inner.values };
  }

  /** The elements of lists and tuples. @param index undefined for those at any position */
  element(index?: number): ValueTranslation {
    const key = this.#kinds.has('tuple') && !this.#kinds.has('list') ? index : undefined;
    const itemsOf = (shape: Shape): readonly Shape[] => {
      if (shape.kind !== 'tuple') return shape.kind === 'list' ? [shape.item] : [];
      return key === undefined ? shape.items : shape.items.slice(key, key + 1);
    };
    let element = this.#elements.get(key);
    if (element === undefined) {
      element = new ValueTranslation(within(this.#client, itemsOf), within(this.#server, itemsOf), this.#parts);
      this.#elements.set(key, element);
    }
    return element;
  }

  /** Throws if the server allows a type here that the client lacks. Sorting and grouping depend on unsent rows, too. */
  checkTypes(): void {
    const known = ['null', ...typesOf(this.#client)];
    if (!typesOf(this.#server).every((type) => known.includes(type))) throw this.#misfit();
  }

  /**
   * Returns a value with the client's names, and without the fields that the client lacks.
   *
   * @param mayLack tells by its path whether a required field of the client is left out on purpose
   * @throws if the client's type does not have the value
   */
  translate(value: unknown, mayLack: (path: Path) => boolean = () => false): unknown {
    if (this.#kinds.has('plain') || value === undefined) return value;
    if (Array.isArray(value)) return this.#translateList(value);
    if (typeOf(value) === 'object') return this.#translateObject(value as Fields, mayLack);
    if (!this.#hasScalar(value)) throw this.#misfit();
    return value;
  }

  #hasScalar(value: unknown): boolean {
    if (this.#kinds.has(typeOf(value)) || this.#literals.has(value)) return true;
    return this.#kinds.has('int') && Number.isInteger(value);
  }

  #translateList(list: readonly unknown[]): unknown {
    const hasLength = (shape: Shape): boolean => shape.kind === 'tuple' && shape.items.length === list.length;
    if (!this.#kinds.has('list') && !this.#client.shapes.some(hasLength)) throw this.#misfit();
    return list.map((item, i) => this.element(i).translate(item));
  }

  #translateObject(object: Fields, mayLack: (path: Path) => boolean): unknown {
    const isMap = this.#kinds.has('map');
    const result: Record<string, unknown> = {};
    for (const [key, value] of Object.entries(object)) {
      if (value === undefined) continue;
      const name = this.clientNameOf(key);
      if (name !== undefined) setOwn(result, name, this.#field(name).translate(value, mayLack));
      else if (isMap) setOwn(result, key, this.#entry().translate(value));
    }
    const fits = ({ name, shape, optional }: FieldShape): boolean => {
      const value = getOwn(result, name);
      if (value === undefined) return optional || mayLack([...this.#client.path, name]);
      return this.#records.length === 1 || allowsTag(shape, value, this.#client);
    };
    if (isMap || this.#records.some(({ fields }) => fields.every(fits))) return result;
    throw this.#misfit();
  }

  #fieldNames(): FieldNames {
    if (this.#names !== undefined) return this.#names;
    const client = new Map<string, readonly string[]>();
    for (const { name, aliases = [] } of fieldsOf(this.#client))
      client.set(name, this.#parts.nested.get([...this.#client.path, name].join('.'))?.aliases ?? aliases);
    const server = new Map<string, readonly string[]>();
    if (hasAnyKeys(this.#server)) for (const name of client.keys()) server.set(name, []);
    for (const { name } of fieldsOf(this.#server))
      server.set(name, this.#parts.formerNamesOf([...this.#server.path, name]));
    const { serverNames, ambiguous } = matchNames(client, server);
    if (ambiguous.length > 0) throw this.#parts.misfit([...this.#client.path, ambiguous[0]!]);
    const ofClient = new Map(Array.from(serverNames, ([name, ofServer]) => [ofServer, name]));
    this.#names = { ofServer: serverNames, ofClient };
    return this.#names;
  }

  /** The translation of one field. @param name the client's name for a field that the server also has */
  #field(name: string): ValueTranslation {
    let field = this.#fields.get(name);
    if (field === undefined) {
      const server = fieldOf(this.#server, this.serverNameOf(name)!);
      field = new ValueTranslation(fieldOf(this.#client, name), server, this.#parts);
      this.#fields.set(name, field);
    }
    return field;
  }

  /** The values of maps. */
  #entry(): ValueTranslation {
    const itemOf = (shape: Shape): readonly Shape[] => (shape.kind === 'map' ? [shape.item] : []);
    this.#entries ??= new ValueTranslation(within(this.#client, itemOf), within(this.#server, itemOf), this.#parts);
    return this.#entries;
  }

  #misfit(): Error {
    return this.#parts.misfit(this.#client.path);
  }
}

function hasAnyKeys({ shapes }: Side): boolean {
  return shapes.some(({ kind }) => kind === 'map' || kind === 'plain');
}

function fieldsOf({ shapes }: Side): readonly FieldShape[] {
  return shapes.flatMap((shape) => (shape.kind === 'record' ? shape.fields : []));
}

/** Descends to the child shapes that `partsOf` selects. The child of a `plain` (untyped) shape is `plain`, too. */
function within({ shapes, named, path }: Side, partsOf: (shape: Shape) => readonly Shape[]): Side {
  const parts = shapes.flatMap((shape) => (shape.kind === 'plain' ? [shape] : partsOf(shape)));
  return { ...scopeOf(parts, named), path };
}

function fieldOf(side: Side, name: string): Side {
  const inner = within(side, (shape) => {
    if (shape.kind !== 'record') return shape.kind === 'map' ? [shape.item] : [];
    return shape.fields.filter((field) => field.name === name).map((field) => field.shape);
  });
  return { ...inner, path: [...side.path, name] };
}

/** False if a field is an enum without this value, which rules out its branch of a union. */
function allowsTag(shape: Shape, value: unknown, { named }: Side): boolean {
  const found = shape.kind === 'ref' ? named.get(shape.name)! : shape;
  return found.kind !== 'enum' || found.values.some((one) => fromEnumValue(one) === value);
}

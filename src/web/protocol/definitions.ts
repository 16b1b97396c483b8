// A client says which definitions it has, in the member `definitions` of each request. At first it sends only digests.
// The server answers `DefinitionsNeeded` for tables whose digests differ from its own, and the client describes those.

import { sha256 } from '../../codecs/bytes/sha256.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { definitionOf, type TableDefinition } from '../../codecs/definitions/table.js';
import { applyOptions } from '../../codecs/schema/field-options.js';
import type { FieldShape, Shape } from '../../codecs/shapes/shape.js';
import { shapeOf } from '../../codecs/shapes/shape-from-codec.js';
import type { Codec } from '../../codecs/values/codec.js';

/** What a store knows about earlier releases of a table. */
export type TableHistory = ReturnType<NonNullable<TableDefinition['history']>>;

/** A client's definition of one table, as sent in the `definitions` of a request. */
export interface WireTable {
  readonly digest: string;
  /** The former names of the table that the client knows. */
  readonly aliases?: readonly string[] | undefined;
  /** The version of the table that a server first reported to this client. */
  readonly version?: number | undefined;
  /** The JSON of the primary key, the references, the shape of the rows and the option `version`. */
  readonly description?: string | undefined;
}

/** The parts of a table's definition on which rows and queries depend. */
export type Described = Pick<TableDefinition, 'primaryKey' | 'shape' | 'version'> & {
  readonly references: readonly { readonly name: string; readonly fields: readonly string[] }[];
};

/** The properties that go into a digest, in a fixed order. Defaults are omitted, since their values may be hidden. */
const PROPERTIES =
  'primaryKey references kind name fields shape optional item items branches values bigint version'.split(' ');

/** 96 bits of SHA-256. */
export function digestOfText(text: string): string {
  return sha256(new TextEncoder().encode(text)).toHex().slice(0, 24);
}

export function digestOfTable({ primaryKey, references, shape, version }: Described): string {
  return digestOfText(JSON.stringify({ primaryKey, references, shape, version }, PROPERTIES));
}

/** Describes a client's table for a request, without the member `version`, which a server supplies. */
export function describeTable(name: string, table: Table): WireTable {
  const definition = definitionOf(name, table);
  const { primaryKey, references, aliases, version } = definition;
  const shape = withNestedAliases(definition);
  return {
    digest: digestOfTable(definition),
    aliases: aliases.length === 0 ? undefined : aliases,
    description: JSON.stringify({ primaryKey, references, shape, version }, [...PROPERTIES, 'aliases', 'nested']),
  };
}

/** A table's shape, in which the fields that `topN` copies have the aliases of the source's fields. */
export function withNestedAliases({ shape, nests }: TableDefinition): Shape {
  if (nests === undefined || shape.kind !== 'record') return shape;
  const ofSource = aliasesIn(nests.definition.shape);
  if (ofSource.length === 0) return shape;
  const adopt = (field: FieldShape): FieldShape => {
    if (field.name === nests.field) {
      const nested = ofSource.map(([path, options]) => [`${field.name}.${path}`, options] as const);
      return { ...field, shape: applyOptions(field.shape, new Map(ofSource)), nested };
    }
    const options = nests.repeated.includes(field.name) ? ofSource.find(([path]) => path === field.name) : undefined;
    return { ...field, ...options?.[1] };
  };
  return { ...shape, fields: shape.fields.map(adopt) };
}

/** The aliases of a row's fields, by their paths. */
function aliasesIn(shape: Shape): NonNullable<FieldShape['nested']> {
  if (shape.kind === 'union') return shape.branches.flatMap(aliasesIn);
  return (shape.kind === 'record' ? shape.fields : [])
    .flatMap((field) => [[field.name, field] as const, ...(field.nested ?? [])])
    .flatMap(([path, { aliases }]) => (aliases === undefined ? [] : [[path, { aliases }] as const]));
}

/** A digest of the fields and types of a command's input. */
export function digestOfInput({ codec }: { readonly codec: Codec }): string {
  try {
    return digestOfText(JSON.stringify(shapeOf(codec), PROPERTIES));
  } catch {
    // Outside a state machine, an input need not have a shape.
    return '';
  }
}

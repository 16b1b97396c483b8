// The digests of a machine without a release. They are those of a release, divided so that each definition that can be
// added node by node has a name of its own. They also cover declared values, which a release leaves to its number.
// They are stored data: see src/log/format/format.md.

import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { allFieldsOf } from '../../codecs/shapes/named-shapes.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { constantText, declaredValues } from '../../codecs/standard-schema/declared-values.js';
import type { Digests } from '../../log/system-catalog/definitions.js';
import {
  digestsOf,
  indexText,
  numberOf,
  type DigestedDefinitions,
  type DigestedSettings,
} from './definition-digests.js';
import { RULES_DIGEST } from '../upgrade/recorded-rules.js';

export interface MachineDefinitions extends DigestedDefinitions {
  /** The codec of the entries. On a node, that of the store is the one of its folder. */
  readonly codec: ByteCodec;
}

export function machineDigests(
  { tables, commands, codec: entryCodec }: MachineDefinitions,
  settings: DigestedSettings,
): Digests {
  const inputs = Object.entries(commands).flatMap(([name, { codec, options }]) => {
    const versions = Object.entries({ ...options.upcasts, [options.version ?? 1]: { codec } });
    return versions.map(([version, input]) => [`${name}@${version}`, { ...input, options: { version: +version } }]);
  });
  const digests = {
    ...digestsOf({ tables, commands: Object.fromEntries(inputs) }, { ...settings, codec: entryCodec }, isConstraint),
  };
  // The switch records the rules.
  delete digests[RULES_DIGEST];
  for (const { table } of settings.references.all) if (Object.hasOwn(tables, table)) digests[`references.${table}`] = 1;
  const extend = (name: string, values: unknown): void => {
    if (name in digests) digests[name] = numberOf([digests[name], constantText(values)]);
  };
  for (const [name, event] of settings.events) extend(`event.${name}`, valuesOf(event));
  for (const { name, from, keepRows, changes, events, parameters, tables: own } of settings.projections) {
    const folded = [changes, events].map((folds) => [...folds.keys()].sort());
    const rows = Array.from(own.keys(), (table) => valuesOf(settings.definitions.get(table)!));
    extend(`projection.${name}`, [from, keepRows, folded, parameters.options, parameters.constants, rows]);
  }
  for (const [name, table] of settings.definitions) {
    if (systemTable({ name, primaryKey: table.primaryKey }) !== undefined) continue;
    extend(`table.${name}`, valuesOf(table));
    for (const index of table.indexes)
      if (!isConstraint(index, table)) digests[`index.${name}.${index.name}`] = numberOf(indexText(index));
  }
  return digests;
}

/** The checks and defaults of a schema, and the options that convert stored fields. */
function valuesOf({ schema, shape }: Pick<TableDefinition, 'schema' | 'shape'>): unknown {
  const fields = allFieldsOf(shape).map(({ aliases, fallback, nested }) => [aliases, fallback, nested]);
  return [schema === undefined ? '' : declaredValues(schema), fields];
}

/** True for a definition that some machines may have before the others, as long as no entry uses it. */
export function isAddition(name: string): boolean {
  return ['command.', 'table.', 'index.'].some((kind) => name.startsWith(kind));
}

/** An index decides outcomes if it is unique, or refuses the rows that lack an optional field. */
function isConstraint({ unique, sparse, named }: IndexDefinition, { shape }: TableDefinition): boolean {
  return unique || (!sparse && named.some((field) => mayLack(shape, field)));
}

function mayLack(row: Shape, field: string): boolean {
  if (row.kind === 'union') return row.branches.some((branch) => mayLack(branch, field));
  return row.kind !== 'record' || row.fields.find(({ name }) => name === field)?.optional !== false;
}

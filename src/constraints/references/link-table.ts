import type { ReferenceDefinition } from '../../codecs/definitions/reference-types.js';
import { messageOf } from '../../platform/error-message.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import { keyTypesOf } from '../../codecs/definitions/key-types.js';
import { compileAddedIndex, definitionOf, type TableDefinition } from '../../codecs/definitions/table.js';
import type { Table, Tables } from '../../codecs/definitions/table-types.js';
import { References, type TableReference } from './references.js';

/** The tables of a store that references can name. */
interface LinkableTables {
  readonly tables: ReadonlyMap<string, Table>;
  readonly projections: readonly { readonly name: string; readonly tables: ReadonlyMap<string, TableDefinition> }[];
}

export interface LinkedTable {
  /** The table's definition, with the indexes that its references need. */
  readonly definition: TableDefinition;
  readonly references: readonly TableReference[];
}

/** Finds the tables that the references of a table name, and indexes for them. @throws `DefinitionInvalid` */
function linkTable(table: string, definition: TableDefinition, store: LinkableTables): LinkedTable {
  const indexes = [...definition.indexes];
  const references = definition.references.map((reference): TableReference => {
    const { name, fields, onDelete, deferrable, existing } = reference;
    const path = `tables.${table}.references.${name}`;
    const target = reference.to === undefined ? table : targetOf(`${path}.to`, reference.to, store);
    checkKeyTypes(path, reference, definition, definitionOf(target, store.tables.get(target)!));
    const index =
      fittingIndex(fields, indexes, definition.primaryKey) ?? addIndex(path, reference, definition, indexes);
    return { name, fields, onDelete, deferrable, existing, table, target, ...index };
  });
  const hasNewIndexes = indexes.length > definition.indexes.length;
  return { definition: hasNewIndexes ? { ...definition, indexes } : definition, references };
}

function targetOf(path: string, to: () => unknown, { tables, projections }: LinkableTables): string {
  let target: unknown;
  try {
    target = to();
  } catch (cause) {
    throw invalid(path, `threw ${show(messageOf(cause))}: return a table that is defined by now`);
  }
  const names = [...tables].filter(([, table]) => table === target).map(([name]) => name);
  if (names.length === 1) return names[0]!;
  if (names.length > 1)
    throw invalid(path, `the store has this table under the names ${names.join(', ')}: define one for each name`);
  const definition = definitionOf('', target as Table, path);
  const owner = projections.find((one) => [...one.tables.values()].includes(definition));
  if (owner !== undefined)
    throw invalid(path, `the table belongs to the projection ${owner.name}, whose rows cannot be referenced`);
  throw invalid(path, `the store does not have this table: it has ${[...tables.keys()].join(', ')}`);
}

type IndexForReference = Pick<TableReference, 'index' | 'order' | 'isOrdered'>;

/** An index that has an entry for every row that refers to another, and whose keys begin with the fields. */
function fittingIndex(
  fields: readonly string[],
  indexes: readonly IndexDefinition[],
  primaryKey: readonly string[],
): IndexForReference | undefined {
  const begins = (named: readonly string[]): boolean => {
    const first = named.slice(0, fields.length);
    return first.length === fields.length && fields.every((field) => first.includes(field));
  };
  if (begins(primaryKey)) return { index: PRIMARY, order: orderOf(primaryKey, fields), isOrdered: true };
  const found = indexes.find(({ kind, named, partial, sparse, lower }) => {
    // A sparse index lacks rows without a value in a further field.
    const isComplete = !partial && !lower && (!sparse || named.length === fields.length);
    return kind === 'on' && isComplete && begins(named);
  });
  if (found === undefined) return undefined;
  const { name, named } = found;
  return { index: name, order: orderOf(named, fields), isOrdered: named.length === fields.length };
}

function orderOf(named: readonly string[], fields: readonly string[]): readonly number[] {
  return named.slice(0, fields.length).map((field) => fields.indexOf(field));
}

function addIndex(
  path: string,
  { name, fields }: ReferenceDefinition,
  definition: TableDefinition,
  indexes: IndexDefinition[],
): IndexForReference {
  const index = `references.${name}`;
  if (indexes.some((one) => one.name === index))
    throw invalid(path, `needs an index that is called ${index}: rename the index that has this name`);
  indexes.push(compileAddedIndex(definition, index, { on: fields, sparse: true }));
  return { index, order: fields.map((_, i) => i), isOrdered: true };
}

/** Checks that the types of a reference's fields match the target's primary key, as far as the codecs reveal them. */
function checkKeyTypes(
  path: string,
  { fields }: ReferenceDefinition,
  own: TableDefinition,
  { codec, primaryKey }: TableDefinition,
): void {
  if (fields.length !== primaryKey.length)
    throw invalid(`${path}.fields`, `must hold the primary key, which has the fields ${primaryKey.join(', ')}`);
  fields.forEach((field, i) => {
    const held = keyTypesOf(own.codec, field);
    const wanted = keyTypesOf(codec, primaryKey[i]!);
    if (held.has('unknown') || wanted.has('unknown') || [...held].some((type) => wanted.has(type))) return;
    const types = `${[...held].join(' or ')}, but ${primaryKey[i]} is ${[...wanted].join(' or ')}`;
    throw invalid(`${path}.fields`, `the types differ: ${field} is ${types}`);
  });
}

/** Links the tables of a store one by one, and collects their references. */
export class TableLinker {
  readonly references = new References();
  readonly #tables: Map<string, Table>;
  readonly #projections: LinkableTables['projections'];

  constructor(tables: Tables, projections: LinkableTables['projections']) {
    this.#tables = new Map(Object.entries(tables));
    this.#projections = projections;
  }

  /** All tables, including those that were added at run time. */
  get tables(): Tables {
    return Object.fromEntries(this.#tables);
  }

  /** Adds the references of a table that the store begins with. Returns it with the indexes that they need. */
  define(name: string, definition: TableDefinition): TableDefinition {
    const linked = linkTable(name, definition, { tables: this.#tables, projections: this.#projections });
    for (const reference of linked.references) this.references.add(reference);
    return linked.definition;
  }

  /** Links a table that is to be added to a running store, and changes nothing. @throws `DefinitionInvalid` */
  link(name: string, table: Table): LinkedTable {
    const tables = new Map([...this.#tables, [name, table] as const]);
    return linkTable(name, definitionOf(name, table), { tables, projections: this.#projections });
  }

  addTable(name: string, table: Table, { references }: LinkedTable): void {
    this.#tables.set(name, table);
    for (const reference of references) this.references.add(reference);
  }
}

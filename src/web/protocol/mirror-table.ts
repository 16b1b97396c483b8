import { ValueError } from '../../codecs/bytes/value-error.js';
import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { OnDelete } from '../../codecs/definitions/reference-types.js';
import type { Table, Tables } from '../../codecs/definitions/table-types.js';
import {
  compileAddedIndex,
  definitionOf,
  withDefinition,
  type TableDefinition,
} from '../../codecs/definitions/table.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import type { StandardIssue } from '../../codecs/standard-schema/standard-schema.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Normalize } from '../../codecs/values/validate-and-copy.js';
import type { OrderTerm } from '../../query/checked-query.js';

export type Row = Readonly<Record<string, unknown>>;

export interface MirrorReference {
  readonly table: string;
  readonly to: string;
  readonly fields: readonly string[];
  readonly onDelete: OnDelete;
}

/** A table of a client, which holds rows that the server has checked already. */
export interface MirrorTable {
  readonly name: string;
  readonly table: Table;
  readonly hidden: readonly string[];
  readonly primaryKey: readonly string[];
  /** The table's references to the tables that the client has. */
  readonly references: readonly MirrorReference[];
  /** The fields that the keys of an index consist of; none if they are computed. */
  readonly fieldsOf: (index: unknown) => readonly string[];
  /** The order of the rows in an index; undefined if its keys are computed. */
  readonly orderOf: (index: unknown, descending?: boolean) => readonly OrderTerm[] | undefined;
  readonly hasUniqueIndex: boolean;
  /** True if the primary key is passed as a value, not as a list. */
  readonly isKeyBare: boolean;
}

/**
 * Adapts a table to a client: without the indexes that may need hidden fields, and with one for each reference.
 *
 * @param isTrusted tells whether the row that is being written is taken as it is
 */
export function mirrorTable(
  name: string,
  tables: Tables,
  hidden: readonly string[],
  isTrusted: () => boolean,
): MirrorTable {
  const given = tables[name]!;
  const definition = definitionOf(name, given);
  const { primaryKey } = definition;
  const indexes = indexesOf(definition, hidden);
  const check = hidden.length === 0 ? definition.validate : visibleFieldsCheck(definition, hidden);
  const checkUntrusted: Normalize = (row, limits, base) => (isTrusted() ? row : check(row, limits, base));
  const { mayChangeValues } = definition.validate;
  const validate: Normalize = Object.assign(checkUntrusted, { mayChangeValues, returnsUnchanged: isTrusted });
  const fieldsOf = (index: unknown): readonly string[] => {
    const found = indexes.find((one) => one.name === index);
    if (found === undefined) return index === undefined || index === 'primaryKey' ? primaryKey : [];
    return found.kind === 'on' && !found.lower ? found.named : [];
  };
  // Use the generic shape: generated code assumes exact fields, but rows may come from another server release.
  const shape = { kind: 'plain' } as const;
  return {
    // A write validates twice unless both functions are the same.
    table: withDefinition(given, { ...definition, shape, indexes, validate, normalize: validate, reusesRows: true }),
    name,
    hidden,
    primaryKey,
    references: definition.references.flatMap(({ to: target = () => given, fields, onDelete }) => {
      const to = Object.keys(tables).find((other) => tables[other] === target());
      return to === undefined ? [] : { table: name, to, fields, onDelete };
    }),
    fieldsOf,
    orderOf(index, descending = false) {
      if (fieldsOf(index).length === 0) return undefined;
      return Array.from(new Set([...fieldsOf(index), ...primaryKey]), (field) => ({ path: [field], descending }));
    },
    isKeyBare: definition.bare,
    hasUniqueIndex: indexes.some(({ unique }) => unique),
  };
}

function indexesOf(definition: TableDefinition, hidden: readonly string[]): readonly IndexDefinition[] {
  const isVisible = (fields: readonly string[]): boolean => !fields.some((field) => hidden.includes(field));
  const canCompute = ({ named, callbacks = [] }: IndexDefinition): boolean =>
    isVisible(named) && (hidden.length === 0 || callbacks.length === 0);
  const indexes = definition.indexes.filter(canCompute);
  for (const { name: reference, fields } of definition.references) {
    const begins = (key: readonly string[] = []): boolean => fields.every((field, i) => key[i] === field);
    const isIndexed = begins(definition.primaryKey) || indexes.some((one) => !one.partial && begins(one.fields));
    if (!isIndexed && isVisible(fields))
      indexes.push(compileAddedIndex(definition, `references.${reference}`, { on: fields, sparse: true }));
  }
  return indexes;
}

/**
 * Validates a row and removes its hidden fields. Missing hidden fields are filled with placeholders, once with low and
 * once with high values. If the two validations disagree, the row is accepted without validation.
 */
function visibleFieldsCheck({ validate, shape }: TableDefinition, hidden: readonly string[]): Normalize {
  const only = (row: unknown, isHidden: boolean): Row =>
    Object.fromEntries(
      Object.entries(row ?? {}).filter(([name, value]) => value !== undefined && hidden.includes(name) === isHidden),
    );
  const placeholders = [0, 2 ** 30].map((size) => only(placeholderFor(shape, size), true));
  return (row, limits, base) => {
    const [low, high] = placeholders.map((fields) => {
      try {
        return only(validate({ ...fields, ...(row as Row) }, limits, base), false);
      } catch (error) {
        const isPlaceholder = (field: string): boolean =>
          Object.hasOwn(fields, field) && !Object.hasOwn(row as Row, field);
        if (!(error instanceof ValueError)) throw error;
        return fieldsAtFault(error).every((field) => field === '' || isPlaceholder(field)) ? undefined : error;
      }
    });
    if (low instanceof ValueError && high instanceof ValueError) throw low;
    return low !== undefined && equalPlain(low, high) ? low : only(row, false);
  };
}

/** The top-level fields that failed validation, with '' for the whole row. A codec reports only the first. */
function fieldsAtFault({ path, cause }: ValueError): readonly string[] {
  const steps = Array.isArray(cause) ? (cause as StandardIssue[]).map((issue) => issue.path?.[0]) : [path[0]];
  return steps.map((step = '') => String(typeof step === 'object' ? step.key : step));
}

function placeholderFor(shape: Shape, size: number): unknown {
  if (shape.kind === 'union') return placeholderFor(shape.branches.at(size && -1)!, size);
  if (shape.kind === 'enum') return shape.values.at(size && -1);
  if (shape.kind === 'record')
    return Object.fromEntries(
      shape.fields.flatMap((one) => (one.optional ? [] : [[one.name, placeholderFor(one.shape, size)]])),
    );
  const simple = {
    string: `${size}`,
    int: size,
    number: size,
    bigint: BigInt(size),
    boolean: size > 0,
    list: [],
    map: {},
  };
  return shape.kind === 'date' ? new Date(size * 1e4) : ((simple as Row)[shape.kind] ?? null);
}

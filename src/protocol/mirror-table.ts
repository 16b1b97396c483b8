import type { IndexDefinition } from '../codecs/definitions/index-definition.js';
import type { Table } from '../codecs/definitions/table-types.js';
import { compileAddedIndex, definitionOf, withDefinition } from '../codecs/definitions/table.js';
import type { Normalize } from '../codecs/values/validate-and-copy.js';

/** A table of a client, which holds rows that the server has checked already. */
export interface MirrorTable {
  readonly table: Table;
  /** The fields that the keys of an index consist of; none if they are computed. */
  readonly fieldsOf: (index: unknown) => readonly string[];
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
  given: Table,
  hidden: readonly string[],
  isTrusted: () => boolean,
): MirrorTable {
  const definition = definitionOf(name, given);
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
  // Code that is generated for a shape relies on its fields, and these rows may be from another release of the server.
  const shape = { kind: 'plain' } as const;
  const validate: Normalize = (row, limits, base) => (isTrusted() ? row : definition.validate(row, limits, base));
  return {
    // Development mode validates twice unless both functions are the same.
    table: withDefinition(given, { ...definition, shape, indexes, validate, normalize: validate }),
    fieldsOf: (index) =>
      index === undefined || index === 'primaryKey'
        ? definition.primaryKey
        : (indexes.find((one) => one.name === index)?.fields ?? []),
    isKeyBare: definition.bare,
    hasUniqueIndex: indexes.some(({ unique }) => unique),
  };
}

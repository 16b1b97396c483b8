import type { Table } from '../../codecs/definitions/table-types.js';
import { definitionOf } from '../../codecs/definitions/table.js';
import { fromEnumValue } from '../../codecs/shapes/enum-value.js';
import { namedShapes } from '../../codecs/shapes/named-shapes.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { getOwn, isPlainObject } from '../../codecs/values/plain-data.js';
import { typeOf } from '../../query/engine/values.js';
import { withNestedAliases } from './definitions.js';

/** @param mayLack tells which of the row's required fields are left out on purpose */
export type CheckRow = (row: unknown, mayLack: (name: string) => boolean) => boolean;

/**
 * Checks the rows that a client has stored without a digest of their table. They may have further fields, but not one
 * that the client knows as the former name of a missing field.
 */
export function rowCheck(name: string, table: Table): CheckRow {
  const root = withNestedAliases(definitionOf(name, table));
  const named = namedShapes(root);
  function fits(shape: Shape, value: unknown, mayLack?: (name: string) => boolean): boolean {
    switch (shape.kind) {
      case 'ref':
        return fits(named.get(shape.name)!, value);
      case 'union':
        return shape.branches.some((branch) => fits(branch, value, mayLack));
      case 'enum':
        return shape.values.map(fromEnumValue).includes(value as string);
      case 'list':
      case 'map':
        return typeOf(value) === 'object' && Object.values(value!).every((item) => fits(shape.item, item));
      case 'tuple':
        return Array.isArray(value) && shape.items.every((item, i) => fits(item, value[i]));
      case 'record':
        return (
          isPlainObject(value) &&
          shape.fields.every((field) => {
            const inner = getOwn(value, field.name);
            if (inner !== undefined) return fits(field.shape, inner);
            const isUnknown = (alias: string): boolean => !shape.fields.some((one) => one.name === alias);
            const isRenamed = field.aliases?.some((alias) => Object.hasOwn(value, alias) && isUnknown(alias)) === true;
            return !isRenamed && (field.optional || mayLack?.(field.name) === true);
          })
        );
      default:
        return shape.kind === 'plain' || typeOf(value) === (shape.kind === 'int' ? 'number' : shape.kind);
    }
  }
  return (row, mayLack) => fits(root, row, mayLack);
}

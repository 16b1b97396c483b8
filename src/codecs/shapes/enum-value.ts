import type { EnumValue } from './shape.js';

/** Converts an enum value from its form in a shape to its form in rows. */
export function fromEnumValue(value: EnumValue): string | number | boolean | bigint {
  return typeof value === 'object' ? BigInt(value.bigint) : value;
}

/** The plain data for a literal in a shape; undefined if it cannot be stored. */
export function toEnumValue(value: unknown): EnumValue | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return value;
    case 'number':
      return Number.isFinite(value) ? (value === 0 ? 0 : value) : undefined;
    case 'bigint':
      return { bigint: value.toString() };
    default:
      return undefined;
  }
}

/** Removes duplicates and sorts the values, so that equal enums have equal shapes. */
export function sortedEnumValues(values: readonly EnumValue[]): EnumValue[] {
  const byText = new Map(values.map((value) => [JSON.stringify(value), value]));
  return [...byText].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
}

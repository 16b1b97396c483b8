import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { json } from '../../codecs/json/json-codec.js';
import { shapeToJson } from '../../codecs/shapes/shape-json.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Normalize } from '../../codecs/values/validate-and-copy.js';

/**
 * Makes tables or event types keep map keys in the order that decoding gives. Otherwise, a command would see them in
 * insertion order on one node, and sorted on another that was restored from a snapshot.
 */
export function withSortedMaps<D extends { readonly shape: Shape } & Record<'normalize' | 'validate', Normalize>>(
  definitions: ReadonlyMap<string, D>,
): ReadonlyMap<string, D> {
  return new Map(
    [...definitions].map(([name, definition]) => {
      const { shape, normalize, validate } = definition;
      if (!hasMaps(shape)) return [name, definition];
      const sorted = sortingMaps(normalize, shape);
      return [
        name,
        { ...definition, normalize: sorted, validate: validate === normalize ? sorted : sortingMaps(validate, shape) },
      ];
    }),
  );
}

/** Returns a test of whether a row's map keys are in decoded order. Undefined for a shape without maps. */
export function storedOrderCheck(shape: Shape): ((row: Row) => boolean) | undefined {
  if (!hasMaps(shape)) return undefined;
  const sort = mapSorter(shape);
  return (row) => hasSameOrder(row, sort(row));
}

function hasSameOrder(one: unknown, other: unknown): boolean {
  if (one === other || !(Array.isArray(one) || isPlainObject(one))) return true;
  const others = Object.entries(other as object);
  return Object.entries(one).every(([name, value], i) => name === others[i]?.[0] && hasSameOrder(value, others[i][1]));
}

function hasMaps(shape: Shape): boolean {
  return /"kind":"(map|plain)"/.test(shapeToJson(shape));
}

function sortingMaps(normalize: Normalize, shape: Shape): Normalize {
  const sort = mapSorter(shape);
  return (value, limits, base) => sort(normalize(value, limits, base) as Row);
}

function mapSorter(shape: Shape): (row: Row) => unknown {
  const { write, read } = json.coder(shape, 'memoir.sorted');
  return (row) => {
    // Skip rows that are already sorted: sorting by encoding and decoding would double the time of a write.
    if (shape.kind === 'record' && Object.values(row).every(hasSortedNames)) return row;
    const to = new ByteWriter();
    write(row, to);
    return read(new ByteReader(to.since(0)));
  };
}

/** True if the keys of all objects in a value are in ascending order. */
function hasSortedNames(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(hasSortedNames);
  if (!isPlainObject(value)) return true;
  return Object.keys(value).every((name, i, names) => (i === 0 || names[i - 1]! < name) && hasSortedNames(value[name]));
}

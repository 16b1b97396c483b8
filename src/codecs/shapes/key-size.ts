// `sizeOf` counts no keys, and quotas depend on its results. The limits of a new value add the length of its keys.

import { getOwn, isPlainObject } from '../values/plain-data.js';
import { namedShapes, type NamedShapes } from './named-shapes.js';
import { hasKind, type Shape } from './shape.js';
import { branchSelector } from './union-branch.js';

type Fields = Readonly<Record<string, unknown>>;

/** The total length of the keys of the maps and plain data in a value in normal form. Fields have no keys. */
export type KeySize = (value: unknown) => number;

export function plainKeySize(value: unknown): number {
  if (Array.isArray(value)) return ofItems(value, plainKeySize);
  return isPlainObject(value) ? ofEntries(value, plainKeySize) : 0;
}

/** Undefined for a shape without maps and plain data. */
export function keySizer(shape: Shape): KeySize | undefined {
  return hasKind(shape, ['map', 'plain']) ? sizerOf(shape, namedShapes(shape)) : undefined;
}

function sizerOf(shape: Shape, names: NamedShapes): KeySize {
  if (!hasKind(shape, ['map', 'plain', 'ref'])) return none;
  switch (shape.kind) {
    case 'ref': {
      let size: KeySize | undefined;
      return (value) => (size ??= sizerOf(names.get(shape.name)!, names))(value);
    }
    case 'list':
    case 'map': {
      const size = sizerOf(shape.item, names);
      return shape.kind === 'list'
        ? (list) => ofItems(list as unknown[], size)
        : (map) => ofEntries(map as Fields, size);
    }
    case 'tuple': {
      const sizes = shape.items.map((item) => sizerOf(item, names));
      return (tuple) => ofItems(tuple as unknown[], (item, i) => sizes[i]!(item));
    }
    case 'union': {
      const sizes = shape.branches.map((branch) => sizerOf(branch, names));
      const choose = branchSelector(shape, names);
      return (value) => sizes[choose(value)]!(value);
    }
    case 'record': {
      const all = shape.fields.map((field) => ({ name: field.name, size: sizerOf(field.shape, names) }));
      const fields = all.filter(({ size }) => size !== none);
      return (record) => {
        let total = 0;
        for (const { name, size } of fields) {
          const item = getOwn(record as Fields, name);
          if (typeof item === 'object') total += size(item);
        }
        return total;
      };
    }
    default:
      return plainKeySize;
  }
}

function none(): number {
  return 0;
}

function ofItems(items: readonly unknown[], size: (item: unknown, index: number) => number): number {
  let total = 0;
  for (let i = 0; i < items.length; i++) if (typeof items[i] === 'object') total += size(items[i], i);
  return total;
}

function ofEntries(map: Fields, size: KeySize): number {
  let total = 0;
  for (const name in map) total += name.length + (typeof map[name] === 'object' ? size(map[name]) : 0);
  return total;
}

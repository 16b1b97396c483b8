import { generateShared } from '../../platform/runtime/generated-code.js';
import { isPrimitive, type Shape } from '../shapes/shape.js';
import { cloneStored } from './plain-data.js';

/** Returns a function that makes the same copy as `cloneStored` of values in normal form, and is faster for records. */
export function storedCopier(shape: Shape): typeof cloneStored {
  return generateShared<typeof cloneStored>(`(value) => ${codeOfCopy(shape, 'value')}`, { cloneStored }) ?? cloneStored;
}

function codeOfCopy(shape: Shape, value: string): string {
  if (isPrimitive(shape)) return value;
  if (shape.kind === 'list') return `${value}.map((item) => ${codeOfCopy(shape.item, 'item')})`;
  // A literal can neither omit a field nor have one named `__proto__`.
  if (shape.kind !== 'record' || shape.fields.some(({ name, optional }) => optional || name === '__proto__'))
    return `cloneStored(${value})`;
  const fields = shape.fields.map((field) => {
    const name = JSON.stringify(field.name);
    return `${name}: ${codeOfCopy(field.shape, `${value}[${name}]`)}`;
  });
  return `({ ${fields.join(', ')} })`;
}

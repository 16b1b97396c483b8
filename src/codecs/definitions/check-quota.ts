import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { isObject } from '../values/codec.js';
import type { Quota } from './table-types.js';

/** Validates the limits of a table or a store. @throws `DefinitionInvalid` */
export function checkQuota(path: string, value: unknown): Quota | undefined {
  if (value === undefined) return undefined;
  if (!isObject(value) || Array.isArray(value)) throw invalid(path, `must be { rows, bytes }, got ${show(value)}`);
  for (const [name, limit] of Object.entries(value)) {
    if (name !== 'rows' && name !== 'bytes') throw invalid(`${path}.${name}`, 'is not a limit: use rows, bytes');
    if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 0))
      throw invalid(`${path}.${name}`, `must be a whole number from 0, got ${show(limit)}`);
  }
  return { ...value };
}

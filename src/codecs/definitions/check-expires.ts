import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { Codec } from '../values/codec.js';
import { keyTypesOf } from './key-types.js';
import { checkField, type RowFields } from './row-fields.js';

/** Validates the name of the field that says when a row expires. @throws `DefinitionInvalid` */
export function checkExpires(value: unknown, codec: Codec, fields: RowFields): string | undefined {
  if (value === undefined) return undefined;
  checkField('expires', value, fields);
  const types = [...keyTypesOf(codec, value as string)];
  const isTime = types.length === 1 && ['Date', 'number', 'unknown'].includes(types[0]!);
  if (isTime) return value as string;
  const found = types.length === 0 ? 'has no values' : `is ${types.join(' or ')}`;
  throw invalid('expires', `must name a field of Dates, or one of milliseconds, but ${show(value)} ${found}`);
}

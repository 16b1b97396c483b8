import { copyPlain, isPlainObject } from '../../codecs/values/plain-data.js';
import type { User } from '../sessions/caller.js';
import type { PersonalRule } from '../../codecs/definitions/personal-fields.js';
import type { StoredRule } from './stored-record.js';

/**
 * Resolves the key of each personal-field rule for `data`, which identifies the person concerned.
 *
 * @throws what a function in `key` throws
 */
export function storedRules(rules: readonly PersonalRule[], data: unknown, user?: User): readonly StoredRule[] {
  const stored: StoredRule[] = [];
  if (!isPlainObject(data)) return stored;
  for (const { table, keyOf, keyFields, fields: replacements, from } of rules) {
    const key = keyOf(data, user);
    if (key === undefined || key === null) continue;
    const fields: StoredRule['fields'][number][] = [];
    for (const [name, value] of replacements) {
      const source = from.get(name) ?? name;
      fields.push(value === undefined ? [name, source] : [name, source, value]);
    }
    stored.push({ table, key: copyPlain(key, 'MetaInvalid'), keyFields, fields });
  }
  return stored;
}

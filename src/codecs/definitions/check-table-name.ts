import { invalidDefinition as invalid } from '../../platform/errors.js';

/** Names of members of views and transactions, and names with a special meaning in JavaScript. */
const RESERVED = new Set([
  'offset',
  'lineage',
  'close',
  'at',
  'nextId',
  'random',
  'emit',
  'stream',
  'then',
  ...Object.getOwnPropertyNames(Object.prototype),
]);

/** Rejects names that tables cannot have in views and transactions. @throws `DefinitionInvalid` */
export function checkTableName(name: unknown): asserts name is string {
  if (typeof name !== 'string' || name === '' || !name.isWellFormed())
    throw invalid(`tables.${String(name)}`, 'the name must be a non-empty, well-formed string');
  if (RESERVED.has(name))
    throw invalid(`tables.${name}`, 'this name is reserved for a member of views or transactions: choose another');
}

import { isPlainObject } from '../../codecs/values/plain-data.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import { MemoirError } from '../../platform/errors.js';
import { ProtectedIterator, ProtectedScan } from './protected-table.js';
import { ScanIterator } from './scan-iterator.js';
import { Scan, UntypedTableReader } from './table-reader.js';
import { ViewFacade } from './view.js';

/** How deep a result is searched for promises and unread scans. */
const DEPTH_MAX = 3;

/** The classes whose instances read the view lazily. */
const LAZY = [Scan, ScanIterator, ProtectedScan, ProtectedIterator, UntypedTableReader, ViewFacade];

/**
 * Throws if a result would read the view after it is closed.
 *
 * @param last the previous result; items shared with it are already checked, and are skipped
 */
export function checkNotLazy(value: unknown, last?: unknown, depth = 0): void {
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return;
  if (isThenable(value)) {
    ignoreRejection(value);
    throw new MemoirError('LazyResult', 'a query returned a promise; queries must be synchronous');
  }
  if (Array.isArray(value)) {
    const before = Array.isArray(last) ? last : [];
    for (let i = 0; i < value.length; i++) if (value[i] !== before[i]) checkNotLazy(value[i], before[i], depth + 1);
  } else if (value instanceof Set) for (const item of value) checkNotLazy(item, undefined, depth + 1);
  else if (value instanceof Map) for (const item of value.values()) checkNotLazy(item, undefined, depth + 1);
  else if (isPlainObject(value)) for (const name in value) checkNotLazy(value[name], undefined, depth + 1);
  else if (LAZY.some((type) => value instanceof type)) {
    const problem = 'a query returned a table or an unread scan, but its view is closed now';
    throw new MemoirError('LazyResult', `${problem}. Return rows: [...db.tasks.scan()]`);
  }
}

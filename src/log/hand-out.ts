/**
 * What callers get of the log, so that nothing they do to it changes the log. In development it is protected as a
 * whole. In production it is a copy that shares only the rows: copying those would cost too much.
 */
import { cloneData } from '../codecs/values/plain-data.js';
import { protect } from '../codecs/values/protect.js';
import { createBatch, NO_META, type AnyBatch, type AnyChange, type AnyEvent, type Meta } from './batch.js';
import { NO_EVENTS } from './format/batch-coder.js';

export function handOutBatch(batch: AnyBatch, development: boolean): AnyBatch {
  if (development) return protect(batch);
  const copy = createBatch(batch);
  const { meta, changes, events, sequences } = batch;
  if (meta !== NO_META) copy.meta = cloneData(meta);
  copy.changes = changes.map(copyChange);
  if (events !== NO_EVENTS) copy.events = events.map(copyEvent);
  if (sequences !== undefined) copy.sequences = { ...sequences };
  return copy;
}

/**
 * Returns a new object for the result of `transact`. In development, `handOutBatch` would remember a copy of every
 * change with a Date for as long as the log has the batch. This remembers only the copies of the rows.
 */
export function handOutNewBatch(batch: AnyBatch, development: boolean): AnyBatch {
  if (!development) return handOutBatch(batch, false);
  const copy = createBatch(batch);
  const { meta, changes, events, sequences } = batch;
  const protectedChanges = changes.map(protectChange);
  copy.meta = protect(meta);
  copy.changes = Object.freeze(changes.every((one, i) => one === protectedChanges[i]) ? changes : protectedChanges);
  copy.events = protect(events);
  Object.freeze(sequences);
  return copy;
}

export function handOutChanges(changes: readonly AnyChange[], development: boolean): readonly AnyChange[] {
  return changes.map(development ? protect : copyChange);
}

export function handOutEvent(event: AnyEvent, development: boolean): AnyEvent {
  return development ? protect(event) : copyEvent(event);
}

/** For the entries of a row's history, which are new objects with the `meta` of their batches. */
export function handOutHistory<A extends { readonly meta: Meta }>(
  all: readonly A[],
  development: boolean,
): readonly A[] {
  return all.map((entry) => (development ? { ...protect(entry) } : { ...entry, meta: cloneData(entry.meta) }));
}

function protectChange(change: AnyChange): AnyChange {
  const key = protect(change.key);
  const before = protect(change.before);
  const after = protect(change.after);
  const isSame = key === change.key && before === change.before && after === change.after;
  return Object.freeze(isSame ? change : { ...change, key, before, after });
}

function copyChange({ table, key, kind, before, after }: AnyChange): AnyChange {
  return { table, key: typeof key === 'object' ? cloneData(key) : key, kind, before, after };
}

function copyEvent({ type, data, stream, position }: AnyEvent): AnyEvent {
  return { type, data: cloneData(data), stream, position };
}

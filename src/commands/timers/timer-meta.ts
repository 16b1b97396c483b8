// What memoir saves about a waiting timer in `meta.timer` of its row. The batch that fires a timer replaces that
// object, in every version of memoir.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { digestOf } from '../../codecs/schema-history/digests.js';
import { DELIVERIES_TABLE, TIMERS_ROLE } from '../../codecs/schema/table-roles.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Meta } from '../../log/batch.js';
import type { OpenTransaction } from '../../txn/transaction.js';

const NEXT = 'memoir.next';
const ID = 'memoir.id';

/** The due time after the next run, if rules before version 3 have moved the timer and kept that run. */
export function scheduledNext({ timer }: Meta): number | undefined {
  return isPlainObject(timer) ? (timer[NEXT] as number | undefined) : undefined;
}

export function withScheduledNext(meta: Meta, next: number): Meta {
  return { ...meta, timer: { [NEXT]: next } };
}

/** The id from which the keys of a timer's deliveries are derived. Undefined if it was set without effects. */
export function timerIdOf({ timer }: Meta): string | undefined {
  return isPlainObject(timer) ? (timer[ID] as string | undefined) : undefined;
}

/**
 * Gives a timer an id, if the store has effects. Keys, offsets and serial numbers cannot identify a timer: other stores
 * have the same ones, and a restored store uses them again.
 *
 * @param kept the id that the timer has, unless it is a new one
 */
export function withTimerId(tx: OpenTransaction, meta: Meta, serial: number, kept?: string): Meta {
  if (tx.rulesVersion < 2 || !tx.engine.tables.has(DELIVERIES_TABLE)) return meta;
  const next = scheduledNext(meta);
  const id = kept ?? digestOf(`${tx.at}:${serial}:${tx.id ?? ''}`);
  return { ...meta, timer: next === undefined ? { [ID]: id } : { [ID]: id, [NEXT]: next } };
}

/** The `meta` of a timer as it was scheduled. */
export function scheduledMeta(meta: Meta): Meta {
  const { timer: _, ...scheduled } = meta;
  return scheduledNext(meta) === undefined && timerIdOf(meta) === undefined ? meta : scheduled;
}

/** True if two versions of a timer differ in a field only by what has a meaning in one log, such as their ids. */
export function differsLocally(field: string, a: Row, b: Row): boolean {
  if (field !== 'meta') return TIMERS_ROLE.localFields.includes(field);
  const withoutId = (meta: Meta): Meta => ({ ...meta, timer: scheduledNext(meta) ?? null });
  return equalPlain(withoutId(a[field] as Meta), withoutId(b[field] as Meta));
}

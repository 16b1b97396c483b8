// The key of a timer may be made of a declared personal field of its event. The erased row need never have had that
// value, so the search for old texts does not find it.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { Meta } from '../../../log/batch.js';
import { ERASED_TEXT, lostTexts } from '../texts/old-texts.js';
import { TextReplacer } from '../texts/text-replacer.js';

/** A key without the texts that were erased from the `data` of a row. */
export function scrubbedTimerKey(key: unknown, before: Row, after: Row): unknown {
  if (key === undefined || before['data'] === after['data']) return key;
  const texts = lostTexts(before['data'], after['data']).map((old) => ({ old, by: ERASED_TEXT }));
  return new TextReplacer(texts).replace(key);
}

/** The key of the timer that the batch with this `meta` has fired or parked. */
export function timerKeyIn({ timer, parkedTimer }: Meta): unknown {
  return isPlainObject(timer) ? timer['key'] : parkedTimer;
}

/** Applies `scrubbedTimerKey` to that key. Returns the same `meta` if it stays. */
export function withScrubbedTimerKey(meta: Meta, before: Row, after: Row): Meta {
  const key = scrubbedTimerKey(timerKeyIn(meta), before, after);
  if (key === timerKeyIn(meta)) return meta;
  const { timer } = meta;
  return isPlainObject(timer) ? { ...meta, timer: { ...timer, key } } : { ...meta, parkedTimer: key };
}

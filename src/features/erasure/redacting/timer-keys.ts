// The key of a timer may be made of a declared personal field of its event. The erased row need never have had that
// value, so the search for old texts does not find it.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { Meta } from '../../../log/batch.js';
import { commandOfTimer, type TimerRow } from '../../timers/timer-row.js';
import type { ErasurePlan } from '../targets/erasure-plan.js';
import { ERASED_TEXT, lostTexts } from '../texts/old-texts.js';
import { TextReplacer } from '../texts/text-replacer.js';

/** Maps timer keys to their redacted form. A replacement found in one version of a timer applies to all versions. */
export class TimerKeys {
  readonly #replacements: Map<unknown, unknown>;

  constructor(known: ErasurePlan['timerKeys']) {
    this.#replacements = new Map(known);
  }

  get all(): NonNullable<ErasurePlan['timerKeys']> {
    return [...this.#replacements];
  }

  /** Records a replacement for `key` without the strings that were erased from the timer's `data`. */
  removeLostTexts(key: unknown, before: Row, after: Row): void {
    if (key === undefined) return;
    const replacement = withoutLostTexts(this.replace(key), before, after);
    if (replacement !== key) this.#replacements.set(key, replacement);
  }

  replace(key: unknown): unknown {
    return this.#replacements.get(key) ?? key;
  }

  /** Replaces the timer key in `meta`. Returns the same `meta` if the key is unchanged. */
  replaceIn(meta: Meta): Meta {
    const key = this.#replacements.get(timerKeyIn(meta));
    if (key === undefined) return meta;
    const { timer } = meta;
    return isPlainObject(timer) ? { ...meta, timer: { ...timer, key } } : { ...meta, parkedTimer: key };
  }
}

/** The key of the timer that the batch with this `meta` has fired or parked. */
export function timerKeyIn({ timer, parkedTimer }: Meta): unknown {
  return isPlainObject(timer) ? timer['key'] : parkedTimer;
}

function withoutLostTexts(key: unknown, before: Row, after: Row): unknown {
  if (before['data'] === after['data']) return key;
  const texts = lostTexts(contentOf(before as TimerRow), contentOf(after as TimerRow)).map((old) => ({
    old,
    by: ERASED_TEXT,
  }));
  return new TextReplacer(texts).replace(key);
}

/** The data of an event, or the input of a command without its declarations. */
function contentOf(row: TimerRow): unknown {
  return commandOfTimer(row) === undefined ? row.data : row.data['input'];
}

import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { Meta } from '../../../log/batch.js';
import { erasedId, isErasedId } from '../../../log/erasure/erased-ids.js';
import type { Site } from '../places/found-places.js';
import { OWN } from '../places/links.js';
import type { PlaceEraser } from '../places/place-eraser.js';
import { IN_IDS } from '../places/place-names.js';
import type { ErasurePlan } from '../targets/erasure-plan.js';
import { lostTexts } from '../texts/old-texts.js';
import { TextReplacer } from '../texts/text-replacer.js';

/**
 * Erases the keys of the timers that mention the person. The program still finds such a timer by its old key. A key
 * that is erased in one version of a timer is erased in all, and in the `meta` of the batch that fires it.
 */
export class TimerKeys {
  readonly #erased: Set<unknown>;
  readonly #places: PlaceEraser;

  constructor(known: ErasurePlan['timerKeys'], places: PlaceEraser) {
    this.#erased = new Set(known?.map(([key]) => key));
    this.#places = places;
  }

  get all(): NonNullable<ErasurePlan['timerKeys']> {
    return Array.from(this.#erased, (key) => [key, erasedId(key as string)]);
  }

  /** @param before the data of the timer, and `after` what the erasure leaves of them */
  key(key: string, site: Site, before?: unknown, after = before): string {
    const places = this.#places;
    if (this.#erased.has(key)) return erasedId(key);
    if (isErasedId(key)) return key;
    // The key may be made of a declared field of the event, whose value the erased row need never have had.
    const lost = before === after ? [] : lostTexts(before, after).map((old) => ({ old, by: '' }));
    const link = before === after ? places.links.of(before, false, key) : OWN;
    if (!places.hasValue(key, link) && !(lost.length > 0 && new TextReplacer(lost).isIn(key))) return key;
    if (link.search === 'all' && places.isNamed(IN_IDS)) {
      this.#erased.add(key);
      return erasedId(key);
    }
    places.found.add(IN_IDS, site, link.search === 'all' ? 'eraseIn' : 'keep');
    return key;
  }

  /** Erases the key of the timer that the batch with this `meta` has fired or parked. */
  inMeta(meta: Meta, site: Site, before?: unknown, after = before): Meta {
    const { timer, parkedTimer } = meta;
    const given = isPlainObject(timer) ? timer['key'] : parkedTimer;
    const key = typeof given === 'string' ? this.key(given, site, before, after) : given;
    if (key === given) return meta;
    return isPlainObject(timer) ? { ...meta, timer: { ...timer, key } } : { ...meta, parkedTimer: key };
  }
}

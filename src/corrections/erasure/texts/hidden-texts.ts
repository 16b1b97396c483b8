import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { FixedTexts } from './fixed-texts.js';
import type { TextReplacer } from './text-replacer.js';

/**
 * Replaces texts in the parts of stored data that this release does not show, at any depth: fields that were removed,
 * dropped or migrated away. Returns the same data if there are none.
 *
 * @param toPresent converts the data, and throws if it cannot
 */
export function withoutHiddenTexts(
  data: Row,
  texts: TextReplacer,
  fixed: FixedTexts,
  toPresent: (data: Row) => Row,
): Row {
  const showsSame = (changed: unknown): boolean => {
    try {
      return equalPlain(toPresent(changed as Row), toPresent(data));
    } catch {
      // A migration step reads the value.
      return false;
    }
  };
  /** @param dataWith returns the data with another value in place of this one */
  const inParts = (value: unknown, dataWith: (value: unknown) => unknown): unknown => {
    if (!Array.isArray(value) && !isPlainObject(value)) return value;
    let result: object = value;
    for (const [name, part] of Object.entries(value)) {
      const replaced = texts.replace(part, fixed);
      if (replaced === part) continue;
      const withPart = (one: unknown): object =>
        Array.isArray(result) ? result.with(Number(name), one) : { ...result, [name]: one };
      const changed = showsSame(dataWith(withPart(replaced)))
        ? replaced
        : inParts(part, (one) => dataWith(withPart(one)));
      if (changed !== part) result = withPart(changed);
    }
    return result;
  };
  return inParts(data, (value) => value) as Row;
}

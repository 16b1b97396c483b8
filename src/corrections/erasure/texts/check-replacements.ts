import type { Normalize } from '../../../codecs/values/validate-and-copy.js';
import { cloneData } from '../../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../../codecs/values/traversal-limits.js';
import { MemoirError } from '../../../platform/errors.js';
import type { EventDefinitions } from '../../../commands/events/emitted-events.js';
import type { ErasureParts } from '../erasure-parts.js';

/** Checks data whose old texts were replaced. */
export interface ReplacementCheck {
  event(type: string, before: unknown, after: unknown): void;
  row(table: string, before: unknown, after: unknown): void;
}

/**
 * Returns a check that throws if a replacement makes valid data invalid, since replicas and folds rely on valid data.
 * Data that were already invalid come from an older definition, and pass.
 *
 * @throws `EventInvalid`, `RowInvalid`
 */
export function checkReplacements({ engine, settings }: Pick<ErasureParts, 'engine' | 'settings'>): ReplacementCheck {
  const events: EventDefinitions = settings.events;
  return {
    event(type, before, after) {
      if (isBroken(events.get(type), before, after))
        throw new MemoirError('EventInvalid', messageFor(`an event ${type}`), { event: type });
    },
    row(table, before, after) {
      if (isBroken(engine.tables.get(table)?.definition, before, after))
        throw new MemoirError('RowInvalid', messageFor(`a row of ${table}`), { table });
    },
  };
}

function messageFor(what: string): string {
  return (
    `${what} would not fit its codec with a replacement. Nothing was erased. Give one that fits: in the declaration, ` +
    'in `fields`, or as `eraseIn: [{ place, value }]`'
  );
}

/** Checks the structure separately, because the Standard Schema of an event need not accept its own output. */
function isBroken(
  definition: Record<'normalize' | 'validate', Normalize> | undefined,
  before: unknown,
  after: unknown,
): boolean {
  const checks = definition === undefined ? [] : new Set([definition.normalize, definition.validate]);
  return [...checks].some((check) => accepts(check, before) && !accepts(check, after));
}

function accepts(normalize: Normalize, value: unknown): boolean {
  try {
    normalize(cloneData(value), new TraversalLimits('RowInvalid'));
    return true;
  } catch {
    return false;
  }
}

import { refusal, type Place } from '../refusal.js';

interface Named {
  readonly name: string;
}

/** The most names that an error lists. */
const MAX_LISTED = 30;

/**
 * The item with a name, in any letter case. Among several that differ only in case, the one that is spelled exactly so.
 *
 * @throws `Failure` if there are several, and none is spelled exactly so
 */
export function findByName<A extends Named>(items: readonly A[], name: string, place: Place): A | undefined {
  const lowerCase = name.toLowerCase();
  const candidates = items.filter((item) => item.name.toLowerCase() === lowerCase);
  if (candidates.length <= 1) return candidates[0];
  const exact = candidates.find((item) => item.name === name);
  if (exact !== undefined) return exact;
  throw refusal(place, `${name} is ambiguous: write ${candidates.map((item) => item.name).join(' or ')}`);
}

/** The names of some items, for an error. */
export function listNames(items: readonly Named[]): string {
  const names = [...new Set(items.map(({ name }) => name))];
  return names.slice(0, MAX_LISTED).join(', ') + (names.length > MAX_LISTED ? ', …' : '');
}

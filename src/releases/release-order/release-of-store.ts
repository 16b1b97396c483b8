import type { SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import { upgradeStatus } from '../../log/system-catalog/upgrade-progress.js';
import { newestIn, digestsOf, digestText, type ListedRelease } from '../../codecs/schema-history/listed-release.js';

/** The newest listed release that has reached a store; undefined if none has. */
export function releaseOfStore(
  listed: readonly ListedRelease[],
  history: SchemaHistory,
  sequences: ReadonlyMap<string, number>,
): ListedRelease | undefined {
  let reached = newestIn(listed, history);
  if (reached === undefined) return undefined;
  // Releases that differ only in code look the same in the history, so the completed upgrades decide.
  const known = new Set(history.releases.map(digestText));
  const hasRun = (upgrade: string): boolean => upgradeStatus(sequences, upgrade) === 'done';
  for (const next of listed.slice(listed.indexOf(reached) + 1)) {
    if (!known.has(digestsOf(next)[0]) || !next.upgrades.every(hasRun)) break;
    reached = next;
  }
  return reached;
}

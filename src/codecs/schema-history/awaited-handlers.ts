// A release that follows a rollback is the newest in the history, but usually a hotfix of the older release. So it goes
// on marking its events for the handlers that the rollback has removed, until a release has them again.

import { workNamesIn, type Drop } from './drop-names.js';
import { findIdentity, type Handler, type SchemaHistory } from './schema-history.js';

/** The handlers that a recorded release lacks, and marks its events for. */
export function awaitedBy(history: SchemaHistory, release: number): readonly Handler[] {
  const { handlers = [], awaited = [] } = history.releases[release] ?? {};
  const newer = history.releases.slice(release + 1).flatMap((one) => one.handlers ?? []);
  return stillAwaited(history, [...awaited, ...newer], handlers);
}

/** The awaited handlers that a release neither has, nor gives up by a name such as `deliveries:emails` in `drop`. */
export function stillAwaited(
  { events }: SchemaHistory,
  awaited: readonly Handler[],
  own: readonly Handler[],
  drop?: Drop,
): readonly Handler[] {
  const keyOf = ([effect, id]: Handler): string => JSON.stringify([effect, findIdentity(events, id)?.ids[0] ?? id]);
  const distinct = new Map(awaited.map((one) => [keyOf(one), one]));
  for (const one of own) distinct.delete(keyOf(one));
  return [...distinct.values()].filter(([effect]) => !workNamesIn(drop).includes(`deliveries:${effect}`));
}

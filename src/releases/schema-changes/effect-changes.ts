import { awaitedBy } from '../../codecs/schema-history/awaited-handlers.js';
import { findIdentity, type Handler, type SchemaRecord } from '../../codecs/schema-history/schema-history.js';
import { changeOf, type ReleaseChange } from './release-changes.js';

const WAITS = 'its deliveries wait for the newer release';
const LOST = 'the events that this release emits are never delivered to it, not even by a release that has it';

/**
 * The effect handlers that have deliveries written for them, but that a release lacks.
 *
 * @param last the release that last wrote to the log. It has marked events for the handlers of newer releases.
 */
export function effectChanges({ history, release }: SchemaRecord, last: number): ReleaseChange[] {
  const resolve = ([effect, id]: Handler) => ({ effect, type: findIdentity(history.events, id) });
  const handlersIn = (from: number, to?: number) =>
    history.releases.slice(from, to).flatMap(({ handlers = [] }) => handlers.map(resolve));
  const own = handlersIn(release, release + 1);
  const newer = awaitedBy(history, release).map(resolve);
  const inherited = history.releases[last]?.awaited?.map(resolve) ?? [];
  const changes = new Map<string, ReleaseChange>();
  for (const { effect, type } of [...inherited, ...handlersIn(Math.max(0, last))]) {
    const isIn = (all: typeof own): boolean => all.some((one) => one.effect === effect && one.type === type);
    if (type === undefined || type.dropped !== undefined || isIn(own)) continue;
    const part = own.some((one) => one.effect === effect) ? `the handler for ${type.name} of ` : '';
    const description = `lacks ${part}the effect ${effect}`;
    if (!isIn(newer)) changes.set(description, changeOf(description, 'limited', LOST));
    else if (!changes.has(description)) changes.set(description, changeOf(description, 'safe', WAITS));
  }
  return [...changes.values()];
}

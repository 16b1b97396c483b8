// What identifies the release of a node, and where that release stands in its cluster.

import { hashOf } from '../../../commands/plain-hash.js';
import { releaseDigests, type FullParts } from '../../../store/facade.js';
import type { NodeState } from '../node-state.js';
import type { NodeStatus } from '../status-types.js';

/** A digest of what the schema of the batches does not record of a release: its number and its commands. */
export function programOf(release: number, { settings }: FullParts): string {
  const commands = Array.from(settings.commandInputs, ([name, { version, digest }]) => [name, [version, digest]]);
  return `${release} ${hashOf(Object.fromEntries(commands))}`;
}

/** Depends only on the definitions, and not on the data, so that a node knows its id before it has caught up. */
export function releaseIdOf(program: string, { settings }: FullParts): string {
  const { own } = settings.releases!;
  const projections = Object.fromEntries(settings.projections.map(({ name, version }) => [name, version]));
  const hash = hashOf([program, releaseDigests(own), own.writer, projections]);
  return (hash >>> 0).toString(16).padStart(8, '0');
}

export function releaseStateOf(
  host: Pick<NodeState, 'releaseId' | 'state' | 'hasLogRelease' | 'freshness'>,
): NodeStatus['releaseState'] {
  const { releaseId, state, hasLogRelease, freshness } = host;
  if (!freshness.hasStarted) return 'pending';
  // A leader of memoir 0.14 records no id.
  if (hasLogRelease && (state.releaseId ?? releaseId) === releaseId) return 'active';
  return state.replacedReleases?.includes(releaseId) === true ? 'replaced' : 'pending';
}

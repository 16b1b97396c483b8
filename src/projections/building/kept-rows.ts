import { keptRowsCause } from '../../log/system-catalog/projection-dependencies.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/** Why a new fold must not stand in for the stored rows of a projection; undefined if it may. */
export function causeToKeepRows(sequences: Sequences, { name, scrub }: ProjectionDefinition): string | undefined {
  return scrub ? keptRowsCause(sequences, name) : `${name} has \`scrub: false\``;
}

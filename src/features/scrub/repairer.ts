import type { ProjectionDefinition } from '../../projections/definition/projection.js';

/**
 * Gives a projection the rows of its definition, after the scrub has proven that they differ. Resolves with the reason,
 * as a clause of a message, if this process must leave them as they are. Call `Scrub.retry` when that reason has gone.
 */
export type Repairer = (definition: ProjectionDefinition) => Promise<string | undefined>;

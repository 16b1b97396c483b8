import type { Warn } from '../../platform/warnings.js';
import type { ProjectionDefinition } from '../definition/projection.js';

export const NO_FIRST_BATCHES = 'the store does not have the first batches of its log';

/** Reports a projection that could not be rebuilt together with one that it reads. */
export function warnOfKeptReader(
  warn: Warn,
  { name, from }: ProjectionDefinition,
  source: string,
  cause: string,
): void {
  const retained = cause === NO_FIRST_BATCHES && from === 'log' ? ", and give it `from: 'retained'`" : '';
  const message =
    `the projection ${name} depends on ${source}, which was rebuilt, but ${name} could not be rebuilt too: ${cause}. ` +
    `It keeps its rows, which may have results of the old ${source}. To try again, raise the \`version\` of ` +
    `${name}${retained}`;
  warn('ReaderNotRebuilt', { projection: name }, () => message);
}

import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { isObject } from '../values/codec.js';
import type { Row } from '../definitions/index-definition.js';

/** The second argument of an event's migration step: the time and metadata of the batch that contains the event. */
export interface EventOrigin {
  /** The commit time in milliseconds since 1970. */
  readonly at: number;
  readonly meta: Readonly<Record<string, unknown>>;
}

/** Converts a table's row, or an event's data, from one version to the next. */
export type MigrationStep = (row: Row, origin?: EventOrigin) => unknown;

/** Checks the steps to versions 2, 3 …. @throws `DefinitionInvalid` for an invalid or missing step */
export function checkMigrationSteps(path: string, given: unknown = {}): readonly MigrationStep[] {
  if (!isObject(given)) throw invalid(path, `must be { 2: (row) => … }, got ${show(given)}`);
  return Object.entries(given).map(([version, upcast], i) => {
    if (version !== String(i + 2))
      throw invalid(
        `${path}.${version}`,
        `expected a step to version ${i + 2}: steps must be numbered 2, 3 … without gaps`,
      );
    if (typeof upcast !== 'function')
      throw invalid(`${path}.${version}`, `must be a function of a row, got ${show(upcast)}`);
    return upcast as MigrationStep;
  });
}

// The warnings that a new release gets when it first opens the log.
import type { MemoirError } from '../../../../src/entries/index.js';
import { expectMatch } from '../harness/match.js';
import type { Bound } from './history.js';

/** The fields whose default is not the first one. */
function changedDefaults({ fields }: Bound, prefix = ''): string[] {
  return fields.flatMap((field) => {
    const { definition, identity, version } = field;
    const first = identity.defaults.get(version)?.value;
    const differs = definition.default !== undefined && JSON.stringify(definition.default) !== JSON.stringify(first);
    return [...(differs ? [prefix + definition.name] : []), ...changedDefaults(field, `${prefix}${definition.name}.`)];
  });
}

export function checkWarnings(bound: Bound, warnings: readonly MemoirError[]): void {
  const paths = warnings.map(({ table, event, path }) => [table ?? event, path ?? []].flat().join('.'));
  expectMatch('the changed defaults', paths.toSorted(), changedDefaults(bound).toSorted());
}

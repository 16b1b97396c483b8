import type { Warn } from '../../../core/facade.js';
import { invalidOption } from '../limits.js';
import type { ServedCommand } from './served-command.js';

const ADVICE = 'give each the option `allow`, or `allow: true` if every user may or its handler checks';

/**
 * Implements `requireAllow`. Without it, warns if only some commands have `allow`, which is probably an oversight.
 *
 * @throws `DefinitionInvalid`
 */
export function checkUnguarded(commands: readonly ServedCommand[], requireAllow: unknown, warn: Warn): void {
  if (!['boolean', 'undefined'].includes(typeof requireAllow))
    throw invalidOption('requireAllow', 'must be true or false');
  const lacksAllow = ({ definition }: ServedCommand): boolean =>
    (definition.options as { readonly allow?: unknown }).allow === undefined;
  const names = commands.filter(lacksAllow).map(({ name }) => name);
  if (names.length === 0) return;
  const problem = `every user can run ${names.join(', ')}`;
  if (requireAllow === true)
    throw invalidOption(
      `commands.${names[0]}.allow`,
      `is missing, so ${problem}. requireAllow refuses that: ${ADVICE}. Or pass \`requireAllow: false\` to serve`,
    );
  if (names.length === commands.length) return;
  warn(
    'CommandUnguarded',
    { path: 'commands' },
    () => `${problem}, while other commands declare who may run them: ${ADVICE}`,
  );
}

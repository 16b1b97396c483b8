import type { AnyCommand } from '../../../commands/command-types.js';
import { invalidOption } from '../limits.js';
import type { AnyServeOptions } from '../options.js';

/** The option `allow` of a command. */
export function allowOf({ options }: Pick<AnyCommand, 'options'>): unknown {
  return (options as { readonly allow?: unknown }).allow;
}

/** @throws `DefinitionInvalid` if a command does not declare who may run it */
export function refuseUnguarded(commands: AnyServeOptions['commands'] = {}): void {
  // `ServedCommand` refuses a value that is not a command.
  const names = Object.keys(commands).filter(
    (name) => typeof commands[name]?.handler === 'function' && allowOf(commands[name]) === undefined,
  );
  if (names.length === 0) return;
  throw invalidOption(
    `commands.${names[0]}.allow`,
    `is missing, so every user could run ${names.join(', ')}: give each the option \`allow\`, or \`allow: true\` if ` +
      'every user may or its handler checks',
  );
}

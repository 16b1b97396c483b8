import type { Warn } from '../../../core/facade.js';
import type { ServedCommand } from './served-command.js';

/** Warns if some commands have `allow` and others lack it, which is probably an oversight. */
export function warnOfUnguarded(commands: readonly ServedCommand[], warn: Warn): void {
  const lacksAllow = ({ definition }: ServedCommand): boolean =>
    (definition.options as { readonly allow?: unknown }).allow === undefined;
  const names = commands.filter(lacksAllow).map(({ name }) => name);
  if (names.length === 0 || names.length === commands.length) return;
  warn(
    'CommandUnguarded',
    { path: 'commands' },
    () =>
      `every user can run ${names.join(', ')}, while other commands declare who may run them: give each the option ` +
      '`allow`, or `allow: true` if every user may or its handler checks',
  );
}

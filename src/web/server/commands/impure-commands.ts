import { watchPurity, type Warn } from '../../../core/facade.js';
import type { ServedCommand } from './served-command.js';

/** Other globals, such as `performance.now` and timers, do not put their values into rows. */
const INSTEAD: Readonly<Record<string, string>> = {
  'Date.now': '`at`',
  'Date()': '`at`',
  'new Date()': '`at`',
  'Math.random': '`tx.random()`',
  'crypto.randomUUID': '`newId()`',
  'crypto.getRandomValues': 'a value from the input',
};

/** Runs the handler of a command, and warns if it reads the clock or draws a random value. */
export function warnIfImpure<A>(warn: Warn, { name, definition }: ServedCommand, handler: () => A): A {
  if (definition.options.deterministic === false) return handler();
  return watchPurity(handler, (global) => {
    const instead = INSTEAD[global];
    if (instead === undefined) return;
    warn(
      'ImpureCommand',
      { path: `commands.${name}` },
      () =>
        `the command ${name} used ${global}, so a client, the server and a replay each get another value: use ` +
        `${instead}, or give the command the option \`deterministic: false\``,
    );
  });
}

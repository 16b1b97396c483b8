import { guarded } from '../platform/runtime/purity-guard.js';
import type { Warn } from '../platform/warnings.js';
import type { AnyCommand } from './command-types.js';

/** The replacement to suggest for each impure global. Others, such as timers, do not put values into rows. */
const INSTEAD: Readonly<Record<string, string>> = {
  'Date.now': '`at`',
  'Date()': '`at`',
  'new Date()': '`at`',
  'Temporal.Now': '`at`',
  'Math.random': '`tx.random()`',
  'crypto.randomUUID': '`idFor()`',
  'crypto.getRandomValues': 'a value from the input',
};

/** Runs a handler, and calls `listener` with the name of each clock or random global that it uses. */
export function watchValues<A>(handler: () => A, listener: (global: string) => void): A {
  const onUse = (global: string): void => {
    if (global in INSTEAD) listener(global);
  };
  return guarded({ onUse }, handler);
}

/** Runs the handler of a command, and warns if it reads the clock or draws a random value. */
export function warnIfImpure<A>(
  warn: Warn,
  { name, definition }: { readonly name: string; readonly definition: AnyCommand },
  handler: () => A,
): A {
  if (definition.options.deterministic === false) return handler();
  return watchValues(handler, (global) =>
    warn(
      'ImpureCommand',
      { path: `commands.${name}` },
      () =>
        `the command ${name} used ${global}, so a client, the server and a replay each get another value: use ` +
        `${INSTEAD[global]!}, or give the command the option \`deterministic: false\``,
    ),
  );
}

import type { Terminal } from './output/terminal.js';

/** The work of a command. It receives the arguments of the command, and then its options. */
type Action<A extends unknown[]> = (terminal: Terminal, ...args: A) => Promise<void>;

/**
 * Returns a handler for Commander that loads its action only when the command runs. Loading memoir and its peers takes
 * several times as long as the rest of `memoir --help`, so the files in `commands` must not import them.
 */
export function lazyAction<A extends unknown[]>(
  terminal: Terminal,
  load: () => Promise<Action<A>>,
): (...args: A) => Promise<void> {
  return async (...args) => {
    const action = await load();
    await action(terminal, ...args);
  };
}

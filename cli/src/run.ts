import { CommanderError } from 'commander';

import { EXIT } from './failure.js';
import { createProgram } from './program.js';
import type { Terminal } from './output/terminal.js';
import { withoutPasswords } from './postgres/connection-url.js';

/** Runs a command line, such as `['info', './data']`. Never throws; returns the exit code. */
export async function run(args: readonly string[], given: Terminal): Promise<number> {
  const terminal = hidingPasswords(given, args);
  const written: Promise<void>[] = [];
  try {
    const program = createProgram(terminal, (text) => written.push(terminal.write(text)));
    await program.parseAsync([...args], { from: 'user' });
    return EXIT.done;
  } catch (error) {
    // Commander has said what is wrong.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
    // It imports memoir, which `--help` must not load.
    const { failureOf } = await import('./error-report.js');
    const { exitCode, message } = failureOf(error);
    terminal.warn(`memoir: ${message}`);
    return exitCode;
  } finally {
    terminal.progress('');
    await Promise.all(written);
  }
}

function hidingPasswords(terminal: Terminal, args: readonly string[]): Terminal {
  return {
    write: (output) => terminal.write(output),
    warn: (line) => terminal.warn(withoutPasswords(line, args)),
    progress: (line) => terminal.progress(line),
    columns: terminal.columns,
    input: terminal.input,
    // A getter, because reading `signal` changes how the process handles signals.
    get signal() {
      return terminal.signal;
    },
  };
}

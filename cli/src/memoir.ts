#!/usr/bin/env node
import { once } from 'node:events';

import { EXIT } from './failure.js';
import { run } from './run.js';
import type { Terminal } from './output/terminal.js';

const interrupted = new AbortController();
let listens = false;
// A reader such as `head` ends before the output does. On Windows, older versions of libuv report that as EOF.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE' || error.code === 'EOF') process.exit();
  process.stderr.write(`memoir: cannot write the output: ${error.message}\n`);
  process.exit(EXIT.failed);
});

const CLEAR_LINE = '\r\u001b[K';
let hasProgress = false;

const terminal: Terminal = {
  async write(output) {
    terminal.progress('');
    if (!process.stdout.write(output)) await once(process.stdout, 'drain');
  },
  warn(line) {
    terminal.progress('');
    process.stderr.write(`${line}\n`);
  },
  progress(line) {
    if (!process.stderr.isTTY || (line === '' && !hasProgress)) return;
    process.stderr.write(CLEAR_LINE + line.slice(0, process.stderr.columns - 1));
    hasProgress = line !== '';
  },
  columns: process.stdout.isTTY ? process.stdout.columns : undefined,
  /** Until a command asks for this, a signal ends the process at once. */
  get signal() {
    if (!listens) for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => interrupted.abort());
    listens = true;
    return interrupted.signal;
  },
  input: process.stdin,
};

process.exitCode = await run(process.argv.slice(2), terminal);
// The command has finished its work, but the program's definitions may have opened a connection or started a timer.
process.stdout.write('', () => process.stderr.write('', () => process.exit()));

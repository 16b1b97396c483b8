import { spawn, spawnSync, type ChildProcessByStdio } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

import { inject } from 'vitest';

import type { History } from './history.js';

declare module 'vitest' {
  interface ProvidedContext {
    /** The path of the program built from memdb/. */
    memdb: string;
  }
}

/** A process that runs histories on go-memdb, one at a time. */
export class Memdb implements Disposable {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;

  constructor() {
    this.#child = spawn(inject('memdb'), { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Returns a result for each step, or a single one with the message if go-memdb panicked. */
  async run(history: History): Promise<unknown[]> {
    this.#child.stdin.write(`${JSON.stringify(history)}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error('the go-memdb process has ended');
    const results = JSON.parse(line.value) as unknown[] | { readonly panic: string };
    return Array.isArray(results) ? results : [results];
  }

  [Symbol.dispose](): void {
    this.#child.kill();
  }
}

/** Runs a known difference on go-memdb, by its name in memdb/differences.go, and returns the result. */
export function difference(name: string): unknown {
  const { stdout, stderr, status } = spawnSync(inject('memdb'), [name], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`the go-memdb process failed: ${stderr}`);
  return JSON.parse(stdout);
}

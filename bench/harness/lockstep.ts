// Processes that measure in lockstep. Each prints a line before and after a timed section, and then waits for a byte
// on its standard input. Its last line is its result, as a JSON object.

import { spawn } from 'node:child_process';
import { readSync, writeSync } from 'node:fs';
import { createInterface } from 'node:readline';

/** Timeout of a process, in ms. */
export const TIMEOUT = 60 * 60_000;

export interface Command {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
}

/** In a process of `runInLockstep`: call before and after each timed section. Blocks until the process may go on. */
export function waitForTurn(section: string): void {
  writeSync(1, `${section}\n`);
  // Without input, the process that started this one has ended.
  if (readSync(0, new Uint8Array(1)) === 0) process.exit(1);
}

/**
 * Runs processes with the same timed sections. They prepare each section at the same time, and then run it one right
 * after the other, in the given order, so that a machine whose speed changes within seconds is the same for all.
 *
 * @param timeout after which they are ended, in ms
 * @returns their results
 */
export async function runInLockstep(
  commands: readonly Command[],
  cwd: string,
  timeout = TIMEOUT,
): Promise<readonly unknown[]> {
  const processes = commands.map((command) => new Stepped(command, cwd, timeout));
  try {
    for (;;) {
      const lines = await Promise.all(processes.map((one) => one.step()));
      if (lines.every(isResult)) return lines.map((line) => JSON.parse(line) as unknown);
      if (new Set(lines).size > 1) throw new Error(`the processes are in different sections: ${lines.join(', ')}`);
      for (const one of processes) await one.step();
    }
  } catch (error) {
    for (const one of processes) one.kill();
    throw error;
  } finally {
    await Promise.all(processes.map(({ ended }) => ended));
  }
}

function isResult(line: string): boolean {
  return line.startsWith('{');
}

/** A process that is stopped while it waits, so that its other threads neither disturb nor get work done for free. */
class Stepped {
  /** Resolves with the reason. */
  readonly ended: Promise<string>;
  readonly #name: string;
  readonly #child;
  readonly #lines: AsyncIterator<string, undefined>;
  #isWaiting = false;

  constructor({ name, program, args }: Command, cwd: string, timeout: number) {
    this.#name = name;
    this.#child = spawn(program, args, { cwd, stdio: ['pipe', 'pipe', 'inherit'], timeout, killSignal: 'SIGKILL' });
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
    // If it has ended, `step` reports that.
    this.#child.stdin.on('error', () => {});
    this.ended = new Promise((resolve) => {
      this.#child.on('error', ({ message }) => resolve(message));
      this.#child.on('close', (status, signal) => resolve(String(status ?? signal)));
    });
  }

  /** Lets it run until it prints its next line, and returns that. */
  async step(): Promise<string> {
    if (this.#isWaiting) {
      this.#signal('SIGCONT');
      this.#child.stdin.write('\n');
    }
    const { value: line } = await this.#lines.next();
    if (line === undefined) throw new Error(`${this.#name} exited with ${await this.ended}`);
    this.#isWaiting = !isResult(line);
    if (this.#isWaiting) this.#signal('SIGSTOP');
    return line;
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  /** Windows has neither signal. */
  #signal(name: 'SIGSTOP' | 'SIGCONT'): void {
    if (process.platform !== 'win32') this.#child.kill(name);
  }
}

import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { OwnedFolder } from '../folders/temporary-folders.js';
import { buildProgram } from './build-program.js';

/** Starts processes that run the same script on logs in a temporary folder. */
export class TestProcesses {
  readonly #folder = new OwnedFolder();
  readonly dir = this.#folder.path;
  /** The path of the bundled script. */
  readonly script: string;
  readonly #started: TestProcess[] = [];

  private constructor(script: string) {
    this.script = script;
  }

  /** @param script run as `node SCRIPT LOG ARGUMENT` */
  static async open(script: string): Promise<TestProcesses> {
    return new TestProcesses(await buildProgram(script));
  }

  /** @param argument what to do with the log, or a seed */
  start(log: string, argument: 'write' | 'hold' | 'follow' | number, ...more: readonly string[]): TestProcess {
    const process = new TestProcess([this.script, join(this.dir, log), String(argument), ...more]);
    this.#started.push(process);
    return process;
  }

  /** Kills all processes, since a failed test may have left some running, and removes the folder. */
  async remove(): Promise<void> {
    await Promise.all(this.#started.map((process) => process.kill()));
    this.#folder.remove();
  }
}

/** A process that prints one line for each step. */
export class TestProcess {
  readonly #child: ChildProcess;
  readonly lines: string[] = [];
  /** The newest entry that it has reported with a line `have OFFSET`. */
  have = 0;
  #wake: () => void = () => undefined;
  readonly #ended: Promise<void>;
  #hasEnded = false;

  /** @param env variables to add to those of this process */
  constructor(args: readonly string[], env: NodeJS.ProcessEnv = {}, { command = process.execPath, cwd = '.' } = {}) {
    this.#child = spawn(command, args, {
      cwd,
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, ...env },
    });
    const lines = createInterface({ input: this.#child.stdout! });
    lines.on('line', (line) => {
      this.lines.push(line);
      if (line.startsWith('have ')) this.have = Number(line.slice(5));
      this.#wake();
    });
    this.#ended = new Promise((resolve) => {
      this.#child.on('close', () => {
        this.#hasEnded = true;
        this.#wake();
        resolve();
      });
    });
  }

  /** Resolves once a condition is true, which is checked after each line. */
  async until(isTrue: () => boolean): Promise<void> {
    while (!isTrue()) {
      if (this.#hasEnded) throw new Error(`the process has ended; it printed ${this.lines.join(', ')}`);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** The first line: `open HEAD`, or `refused CODE`. */
  async opened(): Promise<string> {
    await this.until(() => this.lines.length > 0);
    return this.lines[0]!;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Kills the process with SIGKILL, and resolves when all its output was read. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }

  /** Asks the process to end with SIGTERM, and resolves with its exit code. */
  async terminate(): Promise<number | null> {
    this.#child.kill('SIGTERM');
    await this.#ended;
    return this.#child.exitCode;
  }
}

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

import { expect } from 'vitest';

import { openStore } from '../../../src/entries/index.js';
import { linearizable, type Operation } from '../../../src/entries/testing.js';
import { counterModel, openLog, tables, type CounterInput } from './counters.js';
import type { Line, ProcessOptions } from './counting-process.js';

interface Call {
  readonly called: number;
  readonly input: CounterInput;
  returned?: number;
  output?: number;
}

/** Processes that share a log, and what their clients have seen. */
export class ProcessGroup {
  readonly calls = new Map<string, Call>();
  /** When a process became the writer. */
  readonly takeovers: number[] = [];
  readonly #script: string;
  readonly #options: Omit<ProcessOptions, 'process'>;
  readonly #processes: CountingProcess[] = [];
  #started = 0;

  /** @param script the bundled `counting-process.ts` */
  constructor(script: string, options: Omit<ProcessOptions, 'process'>) {
    this.#script = script;
    this.#options = options;
  }

  get history(): readonly Operation<CounterInput, number>[] {
    return [...this.calls.values()].map((call) => ({ returned: undefined, ...call }));
  }

  /** The additions that were acknowledged, with the value of the counter after each. */
  get additions(): ReadonlyMap<string, number> {
    const all = [...this.calls].filter(([, { input, output }]) => input.adds && output !== undefined);
    return new Map(all.map(([id, { output }]) => [id, output!]));
  }

  /** The longest time without an answer to any client, in ms. */
  get longestSilence(): number {
    const times = [...this.calls.values()].flatMap(({ returned }) => returned ?? []).toSorted((a, b) => a - b);
    return Math.max(...times.slice(1).map((time, i) => time - times[i]!));
  }

  start(index = this.#processes.length): void {
    const options: ProcessOptions = { ...this.#options, process: `p${++this.#started}` };
    this.#processes[index] = new CountingProcess(this.#script, options, (line) => this.#record(line));
  }

  /** The index of the process that writes, if there is one. */
  get writer(): number {
    return this.#processes.findIndex(({ role }) => role === 'writer');
  }

  async kill(index: number): Promise<void> {
    await this.#processes[index]!.end('SIGKILL');
  }

  pause(index: number): void {
    this.#processes[index]!.child.kill('SIGSTOP');
  }

  continue(index: number): void {
    this.#processes[index]!.child.kill('SIGCONT');
  }

  /** Stops the clients, and returns the head and state hash of each process. */
  async finish(): Promise<readonly string[]> {
    for (const process of this.#processes) process.write();
    await Promise.all(this.#processes.map((process) => process.says((line) => 'isIdle' in line)));
    for (const process of this.#processes) process.write();
    const states = this.#processes.map(async (process) => {
      const state = await process.says((line) => 'hash' in line);
      return 'hash' in state ? `${state.head} ${state.hash}` : '';
    });
    return Promise.all(states);
  }

  /** Stops the clients, and checks what the processes say at the end, and what is in the log. */
  async check(least = 30): Promise<void> {
    const { engine, urls, log: name } = this.#options;
    const states = await this.finish();
    expect(new Set(states).size, states.join()).toBe(1);
    await using reader = await openStore({ tables, log: openLog(engine, urls, { name }), readOnly: true });
    const { additions } = this;
    expect(additions.size).toBeGreaterThan(least);
    const rows = new Map([...reader.now().additions.scan()].map(({ id, value }) => [id, value]));
    for (const [id, value] of additions) expect(rows.get(id), id).toBe(value);
    expect(linearizable(this.history, counterModel)).toBe(undefined);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.end('SIGKILL')));
  }

  #record(line: Line): void {
    if ('call' in line) {
      const { call, at, counter, adds } = line;
      this.calls.set(call, { called: at, input: { counter, adds } });
    } else if ('answer' in line) {
      const call = this.calls.get(line.answer)!;
      [call.returned, call.output] = [line.at, line.value];
    } else if ('role' in line && line.role === 'writer') {
      this.takeovers.push(line.at);
    }
  }
}

class CountingProcess {
  readonly child: ChildProcess;
  role = 'reader';
  readonly #lines: Line[] = [];
  #tell: () => void = () => undefined;
  #hasEnded = false;

  constructor(script: string, options: ProcessOptions, record: (line: Line) => void) {
    this.child = spawn(process.execPath, [script, JSON.stringify(options)], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.child.stdin!.on('error', () => undefined); // it may have ended
    createInterface({ input: this.child.stdout! }).on('line', (text) => {
      const line = JSON.parse(text) as Line;
      if ('role' in line) this.role = line.role;
      if ('isIdle' in line || 'hash' in line) this.#lines.push(line);
      record(line);
      this.#tell();
    });
    this.child.on('close', () => {
      [this.#hasEnded, this.role] = [true, 'ended'];
      this.#tell();
    });
  }

  write(): void {
    this.child.stdin!.write('\n');
  }

  /** Resolves with the first line that is meant, once the process has written it. */
  async says(isMeant: (line: Line) => boolean): Promise<Line> {
    for (;;) {
      const line = this.#lines.find(isMeant);
      if (line !== undefined) return line;
      if (this.#hasEnded) throw new Error('the process has ended');
      await new Promise<void>((resolve) => (this.#tell = resolve));
    }
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    if (this.#hasEnded) return;
    const closed = once(this.child, 'close');
    this.child.kill(signal);
    await closed;
  }
}

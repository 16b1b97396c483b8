import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, realpathSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';

import { expect, vi } from 'vitest';

import { freePorts } from '../../../support/databases/database-cluster.js';
import { Clients, PATIENCE, TOKEN } from './clients.js';
import { createRelease, createStarter, scriptsOf, type Change } from './releases.js';

export type Program = ReturnType<Machine['run']>;

/** A folder with releases of the starter, their data and the supervisor's state. */
export class Machine {
  readonly url: string;
  readonly clients: Clients;
  readonly #dir: string;
  readonly #running = new Set<ChildProcess>();

  static async create(dir: string): Promise<Machine> {
    createStarter(join(dir, 'project'));
    mkdirSync(join(dir, 'data'));
    return new Machine(realpathSync(dir), `http://127.0.0.1:${(await freePorts(1))[0]}`);
  }

  private constructor(dir: string, url: string) {
    this.#dir = dir;
    this.url = url;
    this.clients = new Clients(url);
  }

  pathOf(name: string): string {
    return join(this.#dir, name);
  }

  addRelease(name: string, changes: readonly Change[]): void {
    createRelease(this.pathOf('project'), this.pathOf(name), changes);
  }

  /** Runs a line in a shell, as npm does. */
  run(release: string, line: string, variables: object = {}) {
    const cwd = this.pathOf(release);
    const PATH = [join(cwd, 'node_modules/.bin'), dirname(process.execPath), process.env['PATH']].join(delimiter);
    const NODE_COMPILE_CACHE = process.env['NODE_COMPILE_CACHE'] ?? this.pathOf('compiled');
    const env = { PATH, NODE_COMPILE_CACHE, DEPLOY_DIR: this.#dir, ...variables };
    const child = spawn('sh', ['-c', line], { cwd, env });
    this.#running.add(child);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    // The supervisor's children share its output, so `close` also waits for them, unless that is closed.
    const ended = once(child, 'close').then(() => {
      this.#running.delete(child);
      return { code: child.exitCode, output };
    });
    const prints = (wanted: string) => vi.waitFor(() => expect(output).toContain(wanted), PATIENCE);
    return { child, ended, prints, output: () => output };
  }

  runScript(release: string, script: string, flags: readonly string[] = [], variables: object = {}): Program {
    return this.run(release, [scriptsOf(this.pathOf(release))[script], ...flags].join(' '), variables);
  }

  supervise(release: string, variables: object = {}): Program {
    const settings = { APP_ENV: 'production', DATA_DIR: this.pathOf('data'), MEMOIR_SECRET: TOKEN };
    const access = { HOST: '127.0.0.1', PORT: new URL(this.url).port, API_TOKENS: `ada:${TOKEN}` };
    return this.runScript(release, 'supervise', [], { ...settings, ...access, ...variables });
  }

  deploy(name: string, changes: readonly Change[], ...flags: string[]): Program {
    this.addRelease(name, changes);
    return this.runScript(name, 'deploy', flags);
  }

  serving(): Promise<{ pid: number; release: string }> {
    return this.clients.request('/process');
  }

  async expectDeployed(name: string, { ended }: Program): Promise<void> {
    const { code, output } = await ended;
    expect(code, output).toBe(0);
    expect(await this.serving()).toMatchObject({ release: this.pathOf(name) });
    expect(realpathSync(this.pathOf('current'))).toBe(this.pathOf(name));
  }

  async stop(): Promise<void> {
    const closed = [...this.#running].map((child) => once(child, 'close'));
    for (const child of this.#running) child.kill('SIGKILL');
    await Promise.all([...closed, this.clients.stop()]);
  }
}

export async function expectFailed({ ended }: Program, exitCode: number, ...messages: string[]): Promise<void> {
  const { code, output } = await ended;
  for (const message of messages) expect(output).toContain(message);
  expect(code, output).toBe(exitCode);
}

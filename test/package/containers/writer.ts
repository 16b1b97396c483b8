import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { expect, onTestFinished, vi } from 'vitest';

import { PATIENTLY, quoted, type Sandbox } from './sandbox.js';

/** Adds tasks through the servers in turn. It repeats a command that gets 503 or no answer, with the same id. */
export class Writer {
  /** The titles of the tasks that the servers must have. */
  acknowledged: string[] = [];
  /** The answers other than 200 during the last action. The status 0 stands for none. */
  failures: { status: number; body: string }[] = [];
  readonly #sandbox: Sandbox;
  readonly #hosts: readonly string[];
  readonly #token: string;
  #requests = 0;
  #isStopped = true;

  constructor(sandbox: Sandbox, hosts: readonly string[], token: string) {
    this.#sandbox = sandbox;
    this.#hosts = hosts;
    this.#token = token;
  }

  /** Writes before, during and after an action. Each server must then have each acknowledged task, and only once. */
  async during(action: () => Promise<unknown>): Promise<void> {
    this.failures = [];
    this.#isStopped = false;
    const writing = this.#write();
    onTestFinished(() => void (this.#isStopped = true));
    await this.moreWrites();
    await action();
    await this.moreWrites();
    this.#isStopped = true;
    await writing;
    expect(this.failures.filter(({ status }) => status !== 0 && status !== 503)).toEqual([]);
    await this.expectAcknowledged();
  }

  async moreWrites(): Promise<void> {
    const wanted = this.acknowledged.length + 6;
    const check = () => expect(this.acknowledged.length, this.failures.at(-1)?.body).toBeGreaterThanOrEqual(wanted);
    await vi.waitFor(check, PATIENTLY);
  }

  async expectAcknowledged(): Promise<void> {
    for (const host of this.#hosts)
      await expect.poll(() => this.#titles(host), PATIENTLY).toEqual(this.acknowledged.toSorted());
  }

  /** Sends one command, and returns the status. */
  async add(title: string = randomUUID()): Promise<number> {
    const host = this.#hosts[this.#requests++ % this.#hosts.length]!;
    const answer = await this.#post(host, '/commands', { id: title, name: 'add', input: { title } });
    if (answer.status === 200) this.acknowledged.push(title);
    else this.failures.push(answer);
    return answer.status;
  }

  async #write(): Promise<void> {
    let title = randomUUID();
    while (!this.#isStopped) {
      if ((await this.add(title)) === 200) title = randomUUID();
      await sleep(250);
    }
  }

  async #titles(host: string): Promise<string[]> {
    const { status, body } = await this.#post(host, '/query', { query: { from: 'tasks' } });
    expect(status, body).toBe(200);
    return (JSON.parse(body) as { result: { title: string }[] }).result.map(({ title }) => title).toSorted();
  }

  /** With curl, since this process is outside the sandbox's network. */
  async #post(host: string, path: string, body: object) {
    const flags = `-sS --max-time 120 --write-out '%{http_code}' -H 'Authorization: Bearer ${this.#token}'`;
    const json = quoted(JSON.stringify(body));
    const { code, stdout, stderr } = await this.#sandbox.attempt(`curl ${flags} --json ${json} ${host}:3000${path}`);
    return code === 0 ? { status: Number(stdout.slice(-3)), body: stdout.slice(0, -3) } : { status: 0, body: stderr };
  }
}

import { setTimeout } from 'node:timers/promises';

import { expect, onTestFinished } from 'vitest';

import { PATIENTLY, type Container } from './container.js';
import { TASKS } from './local-nodes.js';

const WRITERS = 4;
const COMMAND_MS_MAX = 30_000;

export interface Task {
  readonly id: string;
  readonly title: string;
  readonly tag?: string;
}

export async function tasksOf(node: Container): Promise<Task[]> {
  return sorted((await node.post('/query', TASKS)).body['result'] as Task[]);
}

export function sorted(tasks: readonly Task[]): Task[] {
  return tasks.toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

/** Answers 503, as a proxy would, if there is no node or the node has crashed. */
async function send(node: Container | undefined, command: object) {
  const unavailable = { status: 503, body: {} as Record<string, unknown> };
  try {
    return (await node?.post('/commands', command)) ?? unavailable;
  } catch (error) {
    if (node!.isServing) throw error;
    return unavailable;
  }
}

/**
 * Adds tasks through the ready nodes. A 503 asks for the same command again, as does a crash. Any other error is a
 * failure.
 */
export class Load {
  readonly added: Task[] = [];
  readonly #failures: unknown[] = [];
  readonly #containers: readonly Container[];
  readonly #writers: readonly Promise<void>[];
  #requests = 0;
  #isStopped = false;

  constructor(containers: readonly Container[]) {
    this.#containers = containers;
    this.#writers = Array.from({ length: WRITERS }, () => this.#write());
    onTestFinished(() => void (this.#isStopped = true));
  }

  /** Waits for some more commands, and returns the task of the last one. */
  async laterTask(): Promise<Task> {
    const wanted = this.added.length + 3 * WRITERS;
    await expect.poll(() => this.added.length >= wanted || this.#failures.length > 0, PATIENTLY).toBe(true);
    expect(this.#failures).toEqual([]);
    return this.added.at(-1)!;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
    expect(this.#failures).toEqual([]);
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      await this.#add().catch((error: unknown) => this.#failures.push(error));
      await setTimeout(250);
    }
  }

  async #add(): Promise<void> {
    const command = { id: crypto.randomUUID(), name: 'add', input: { title: ' Ship ' } };
    const deadline = AbortSignal.timeout(COMMAND_MS_MAX);
    for (;;) {
      const serving = this.#containers.filter(({ isServing }) => isServing);
      const { status, body } = await send(serving[this.#requests++ % serving.length], command);
      if (status === 200) return void this.added.push(body['value'] as Task);
      if (status !== 503 || deadline.aborted) throw new Error(`${status}: ${JSON.stringify(body)}`);
      await setTimeout(50);
    }
  }
}

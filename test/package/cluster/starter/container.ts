import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';

import type { NodeStatus } from 'memoir/fsm';
import { expect, onTestFailed, onTestFinished } from 'vitest';

import { freePorts } from '../../../support/databases/database-cluster.js';
import { folderIn } from '../../../support/folders/temporary-folders.js';
import type { Image } from './image.js';
import type { ContainerSpec } from './manifests.js';

export const PATIENTLY = { timeout: 90_000, interval: 250 };

interface Ports {
  readonly http: number;
  readonly admin: number;
  /** Those of all members, by ordinal. */
  readonly raft: readonly number[];
}

export async function createContainers(project: string, count: number): Promise<Container[]> {
  const raft = await freePorts(count);
  const admin = await freePorts(count);
  return (await freePorts(count)).map((http, i) => new Container(project, { http, admin: admin[i]!, raft }));
}

/** Runs an image's command as a process, with local folders and loopback ports in place of the container's. */
export class Container {
  volume: string;
  stderr = '';
  /** Whether a load balancer would send requests here. */
  isServing = false;
  readonly #project: string;
  readonly #ports: Ports;
  readonly #requests = new Set<Promise<unknown>>();
  #spec!: ContainerSpec;
  #child: ChildProcess | undefined;

  constructor(project: string, ports: Ports) {
    this.#project = project;
    this.#ports = ports;
    this.volume = folderIn(dirname(project));
    onTestFinished(() => {
      if (this.#child?.exitCode === null && this.#child.signalCode === null) this.signal('SIGKILL');
    });
    onTestFailed(() => console.error(this.stderr.slice(-3000)));
  }

  start({ command, cwd, env: ofImage }: Image, spec: ContainerSpec): void {
    const mounts = { [spec.mounts.data]: this.volume, [spec.mounts.tls]: join(this.#project, 'server/tls/node') };
    const own = Object.entries(spec.env).map(([name, value]) => [name, mounts[value] ?? this.#local(value)]);
    const listening = { HOST: '127.0.0.1', PORT: this.#ports.http, ADMIN_PORT: this.#ports.admin };
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    const env = { PATH, NODE_COMPILE_CACHE, ...ofImage, ...Object.fromEntries(own), ...listening };
    this.#spec = spec;
    this.#child = spawn(command[0]!, command.slice(1), {
      cwd,
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    });
    this.#child.stderr!.on('data', (text) => (this.stderr += text));
  }

  isReady(): Promise<boolean> {
    return this.#spec.isReady((text) => this.#local(text)).catch(() => false);
  }

  async whenReady(): Promise<void> {
    await expect.poll(async () => this.#child!.exitCode !== null || this.isReady(), PATIENTLY).toBe(true);
    expect(this.#child!.exitCode, this.stderr).toBeNull();
    this.isServing = true;
  }

  /** Lets the open requests finish, as the pause of `preStop` does, and sends SIGTERM. */
  async stop(): Promise<void> {
    this.isServing = false;
    await Promise.allSettled(this.#requests);
    expect(this.#child!.kill(), this.stderr).toBe(true);
    expect(await once(this.#child!, 'exit'), this.stderr).toEqual([0, null]);
  }

  /** Kills the node and its raftd, as a power failure would. */
  async crash(): Promise<void> {
    this.isServing = false;
    this.signal('SIGKILL');
    await once(this.#child!, 'exit');
  }

  /** Signals the node and its raftd. */
  signal(signal: NodeJS.Signals): void {
    process.kill(-this.#child!.pid!, signal);
  }

  admin(path: string): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#ports.admin}${path}`);
  }

  async status(): Promise<NodeStatus> {
    return (await (await this.admin('/health')).json()) as NodeStatus;
  }

  post(path: string, body: object): ReturnType<typeof post> {
    const request = post(this.#ports.http, path, this.#spec.env['API_TOKENS']!.replace('ada:', ''), body);
    this.#requests.add(request);
    return request.finally(() => this.#requests.delete(request));
  }

  #local(text: string): string {
    const { raft, http, admin } = this.#ports;
    return text
      .replace(/:3000\b/, `:${http}`)
      .replace(/:9400\b/, `:${admin}`)
      .replaceAll(/tasks-(\d)(\.tasks-raft)?:7400/g, (_, ordinal) => `127.0.0.1:${raft[Number(ordinal)]}`);
  }
}

export async function post(port: number, path: string, token: string, body: object) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  return { status: response.status, body: (await response.json()) as Record<string, unknown> };
}

import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';

import { expect, vi } from 'vitest';

import { PATIENTLY, quoted, type Result, type Sandbox } from './sandbox.js';

/** How systemd-nspawn ends after a reboot, with --keep-unit: see RestartForceExitStatus in systemd-nspawn@.service. */
const REBOOTED = 133;
const PATH = '/usr/local/bin:/usr/sbin:/usr/bin';

/** Boots a folder with systemd as process 1, in the sandbox's network, and in a cgroup of its own. */
export class Machine {
  readonly #sandbox: Sandbox;
  readonly #root: string;
  /** The same in each hierarchy, or systemd-nspawn would create a further cgroup to make the paths agree. */
  readonly #name = `memoir-${randomUUID()}`;
  readonly #cgroups = ownCgroups().map((parent) => join(parent, this.#name));
  #ended: Promise<Result> | undefined;

  constructor(sandbox: Sandbox, root: string) {
    this.#sandbox = sandbox;
    this.#root = root;
  }

  async boot(): Promise<void> {
    this.#createCgroups();
    let result: Result | undefined;
    const script = `
      ${this.#cgroups.map((path) => `echo 0 > ${path}/cgroup.procs`).join('\n')}
      echo $$ > /run/nspawn.pid
      exec systemd-nspawn --directory ${this.#root} --boot --register=no --keep-unit --link-journal=no \\
        --console=pipe --resolv-conf=off`;
    this.#ended = this.#sandbox.attempt(script).then((ended) => (result = ended));
    const state = async () => (await this.#attempt('systemctl is-system-running')).stdout;
    await vi.waitUntil(async () => result !== undefined || /^(running|degraded)$/.test(await state()), PATIENTLY);
    if (result !== undefined) throw new Error(`This machine does not let systemd boot: ${JSON.stringify(result)}`);
  }

  async reboot(): Promise<void> {
    await this.#attempt('systemctl reboot'); // which can end this command, too
    expect(await this.#ended).toMatchObject({ code: REBOOTED });
    this.removeCgroups();
    await this.boot();
  }

  /** Runs a script as root, and returns its output. */
  run(script: string): Promise<string> {
    return this.#sandbox.run(this.#entering(script));
  }

  /** Call it when no process is left in them. */
  removeCgroups(): void {
    for (const path of this.#cgroups) if (existsSync(path)) removeCgroup(path);
  }

  #createCgroups(): void {
    try {
      for (const path of this.#cgroups) mkdirSync(path);
    } catch (error) {
      throw new Error('This machine refuses to create a cgroup, which systemd needs.', { cause: error });
    }
  }

  #attempt(script: string): Promise<Result> {
    return this.#sandbox.attempt(this.#entering(script));
  }

  #entering(script: string): string {
    return `
      init=$(pgrep --parent "$(cat /run/nspawn.pid)" --exact systemd)
      nsenter --target "$init" --all env -i PATH=${PATH} HOME=/root USER=root bash --norc -ec ${quoted(script)}`;
  }
}

/** This process's folders in the hierarchies that systemd uses: version 2, and the one of version 1 with its name. */
function ownCgroups(): string[] {
  const memberships = readFileSync('/proc/self/cgroup', 'utf8');
  const hierarchies = [
    ['/sys/fs/cgroup', /^0::(.*)/m],
    ['/sys/fs/cgroup/unified', /^0::(.*)/m],
    ['/sys/fs/cgroup/systemd', /:name=systemd:(.*)/],
  ] as const;
  return hierarchies
    .filter(([mount]) => existsSync(join(mount, 'cgroup.procs')))
    .map(([mount, line]) => join(mount, line.exec(memberships)![1]!));
}

/** The files of a cgroup cannot be deleted, and do not keep it from being removed. */
function removeCgroup(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  rmdirSync(path);
}

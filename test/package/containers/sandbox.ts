import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/** Only to end a wait that hangs. */
export const PATIENTLY = { timeout: 300_000, interval: 500 };

export interface Result {
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** With a socket as its input, bash would read ~/.bashrc. */
const BASH = ['bash', '--norc', '-ec'];

/** The shell is process 1, and reaps orphans. It ends with its input, so also if the test's process is killed. */
const INIT = 'mount -t tmpfs tmpfs /run; ip link set lo up; echo ready; cat; exit';

/**
 * Namespaces for mounts, processes and a network that leads nowhere, with a private /run. When their first process
 * ends, the kernel kills the others, and so removes all mounts and networks in them: see pid_namespaces(7).
 */
export class Sandbox {
  readonly #holder: ChildProcess;
  readonly #closed: Promise<unknown>;

  static async create(): Promise<Sandbox> {
    const holder = spawn('unshare', ['--mount', '--net', '--pid', '--fork', '--mount-proc', ...BASH, INIT]);
    let errors = '';
    holder.stderr.on('data', (text) => (errors += text));
    const closed = once(holder, 'close');
    await Promise.race([once(holder.stdout, 'data'), closed]);
    if (holder.exitCode !== null) throw new Error(`This machine refuses to create namespaces: ${errors}`);
    return new Sandbox(holder, closed);
  }

  private constructor(holder: ChildProcess, closed: Promise<unknown>) {
    this.#holder = holder;
    this.#closed = closed;
  }

  /** Runs a script with bash, until its first failed command. */
  attempt(script: string): Promise<Result> {
    const namespaces = `/proc/${this.#holder.pid}/ns`;
    const flags = [`--mount=${namespaces}/mnt`, `--net=${namespaces}/net`, `--pid=${namespaces}/pid_for_children`];
    const options = { env: { PATH: process.env['PATH'] }, maxBuffer: Infinity };
    return new Promise((resolve) => {
      const child = execFile('nsenter', [...flags, ...BASH, script], options, (_error, stdout, stderr) =>
        resolve({ code: child.exitCode ?? undefined, stdout: stdout.trim(), stderr }),
      );
      child.stdin!.end();
    });
  }

  /** Returns the script's output, and throws if it fails. */
  async run(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script);
    if (code !== 0) throw new Error(`${script}\nended with code ${code}:\n${stdout}\n${stderr}`);
    return stdout;
  }

  async remove(): Promise<void> {
    this.#holder.stdin!.end();
    await this.#closed;
  }
}

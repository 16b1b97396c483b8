import { spawn, type ChildProcess } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { realpathSync } from 'node:fs';
import { Agent, type ClientRequest, type IncomingMessage, type RequestOptions } from 'node:http';
import { findPackageJSON } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

import { DRAIN_MS_MAX, REFUSED_HEADER, RESTARTS_VARIABLE, type ServerMessage } from 'memoir/internal';

import { ForwardedRequest } from './forwarding.js';
import { Watchdog } from './watchdog.js';

const STOP_MS_MAX = 30_000;
const NO_ANSWER = new Error('The server has closed the connection without an answer.');

export type Report = (line: string) => void;

export interface ServerSettings {
  /** The server's module, relative to a release. */
  readonly main: string;
  readonly dataDir: string;
  /** Whether a server that hangs is killed, so that it starts again. */
  readonly restartsHung: boolean;
}

/** V8 also accepts underscores in its flags. */
const MEMORY_FLAG = /^--[\w-]*(space|heap|stack)[-_]size[\w-]*=/;

/** The flags for a process that runs in a release's folder, and loads its code and data. */
export function nodeFlags(release: string): readonly string[] {
  // Other flags of this process, such as `--inspect`, would conflict.
  const memoryFlags = process.execArgv.filter((flag) => MEMORY_FLAG.test(flag));
  return canImportTsx(release) ? [...memoryFlags, '--import', 'tsx'] : memoryFlags;
}

/**
 * Whether `--import tsx` works in the release's folder. Its package.json cannot tell: a release may rely on the tsx of
 * a workspace or of another package, or list one that `npm ci --omit=dev` has left out. A release that does not need
 * tsx also runs with it. `require.resolve` would search NODE_PATH too, which pnpm sets and `--import` ignores.
 */
function canImportTsx(release: string): boolean {
  try {
    return findPackageJSON('tsx', join(realpathSync(release), 'package.json')) !== undefined;
  } catch {
    return false; // tsx is missing, or the folder is, which the start of the process reports
  }
}

/**
 * A child process that runs the server of a release, on a port of the loopback interface.
 *
 * The supervisor runs a release and its plan on the supervisor's own Node. A release's folder must not be edited after
 * it is deployed, because the supervisor restarts the release from there.
 */
export class ReleaseProcess {
  /** The release's folder, which has package.json. */
  readonly release: string;
  /** True when the process waits for `open`. False if it exits first. */
  readonly ready: Promise<boolean>;
  /** True when the process takes requests. False if it exits first. */
  readonly listening: Promise<boolean>;
  /** True when the process asks for a restart, because its log has failed. False if it exits first. */
  readonly needsRestart: Promise<boolean>;
  readonly exited: Promise<void>;
  /** Whether the process has failed because a newer release has migrated the data. */
  isTooOld = false;
  /** The lineage of its log, once it listens, if its store has one. */
  lineage: string | undefined;
  /** Whether it has filled the folder from its backup, once it listens. */
  isDownloaded = false;
  readonly #child: ChildProcess;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #unanswered = new Set<Promise<unknown>>();
  readonly #stopping = new AbortController();
  #port: number | undefined;
  #isWarm = false;
  #watchdog: Watchdog | undefined;

  /** @param report gets the errors and the progress of the process until it listens */
  constructor(release: string, { main, dataDir }: ServerSettings, restarts: number, report: Report) {
    this.release = release;
    const child = spawn(process.execPath, [...nodeFlags(release), main, '--supervised'], {
      cwd: release,
      env: { ...process.env, DATA_DIR: dataDir, HOST: '127.0.0.1', PORT: '0', [RESTARTS_VARIABLE]: String(restarts) },
      stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
    });
    this.#child = child;
    setMaxListeners(0, this.stopping); // each open answer listens
    const print = (line: string) => (this.#port === undefined ? report(line) : console.error(line));
    createInterface(child.stderr!).on('line', print);
    child.on('error', (error) => print(`${release}: ${error.message}`));
    child.on('message', (message: ServerMessage) => {
      if (message.kind === 'warm' || message.kind === 'notWarm') this.#isWarm = message.kind === 'warm';
      if (message.kind === 'notWarm') print(`The standby is not warm: ${message.reason}`);
      if (message.kind === 'listening') {
        this.#port = message.port;
        this.lineage = message.lineage;
        this.isDownloaded = message.isDownloaded;
      }
      if (message.kind === 'tooOld') this.isTooOld = true;
    });
    this.exited = new Promise((resolve) => {
      child.on('close', () => resolve());
      // `close` also waits for the last output, but never comes while a process that the server started has its pipes.
      child.on('exit', () => setTimeout(resolve, 1000).unref());
    });
    void this.exited.then(() => print(describeEnd(child)));
    this.ready = this.#reports('ready');
    this.listening = this.#reports('listening');
    this.needsRestart = this.#reports('restart');
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get isServing(): boolean {
    return this.#child.connected && this.#port !== undefined && !this.stopping.aborted;
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  get isHung(): boolean {
    return this.#watchdog?.isHung === true;
  }

  /** Whether an erasure or a restore is running. */
  async isRewriting(): Promise<boolean> {
    return (await this.#watchdog?.ping()) === true;
  }

  /** Call once the process listens. `onChange` is called when `isHung` changes. */
  watch(onChange: () => void): void {
    if (this.isServing) this.#watchdog = new Watchdog(this.#child, onChange);
  }

  /** True when the process can take over the folder, or has opened it. False if it exits first. */
  async whenWarm(): Promise<boolean> {
    if (!this.#child.connected) return false;
    return this.#isWarm || Promise.race([this.#reports('warm'), this.listening]);
  }

  /** Lets the process open the folder, as a standby if another one has it. */
  open(): void {
    void this.ready.then((isReady) => isReady && this.#child.send('open', () => {}));
  }

  /** Resolves when the head of the answer has arrived. @param write sends the rest of the request */
  send(options: RequestOptions, write: (outgoing: ClientRequest) => void): Promise<IncomingMessage> {
    const answer = new Promise<IncomingMessage>((resolve, reject) => {
      const target = { host: '127.0.0.1', port: this.#port, agent: this.#agent };
      const outgoing = new ForwardedRequest({ ...options, ...target }, resolve).on('error', reject);
      // After an answer that switches protocols, Node closes the connection without an error.
      outgoing.on('close', () => reject(NO_ANSWER));
      write(outgoing);
    });
    this.#unanswered.add(answer);
    return answer.finally(() => this.#unanswered.delete(answer));
  }

  /** Whether the next release must get the request. */
  hasRefused(method: string | undefined, { statusCode, headers }: IncomingMessage): boolean {
    // GET and HEAD change nothing (RFC 9110, 9.2.1), so they need no mark.
    const needsMark = method !== 'GET' && method !== 'HEAD';
    return this.stopping.aborted && statusCode === 503 && (REFUSED_HEADER in headers || !needsMark);
  }

  /** Sends SIGTERM only when every request has an answer, since the process then closes its store. */
  async stop(): Promise<void> {
    if (this.stopping.aborted) return this.exited;
    this.#stopping.abort();
    this.#watchdog?.stop();
    // An idle connection would delay the exit.
    this.#agent.maxFreeSockets = 0;
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
    this.#child.send('drain', () => {}); // this fails if the process has exited
    await Promise.race([Promise.allSettled(this.#unanswered), sleep(DRAIN_MS_MAX, undefined, { ref: false })]);
    this.#child.kill('SIGTERM');
    await Promise.race([this.exited, sleep(STOP_MS_MAX, undefined, { ref: false })]);
    await this.kill();
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.exited;
  }

  #reports(kind: ServerMessage['kind']): Promise<boolean> {
    return new Promise((resolve) => {
      const listener = (message: ServerMessage) => {
        if (message.kind !== kind) return;
        this.#child.off('message', listener);
        resolve(true);
      };
      this.#child.on('message', listener);
      void this.exited.then(() => resolve(false));
    });
  }
}

function describeEnd({ pid, exitCode, signalCode }: ChildProcess): string {
  const end = signalCode === null ? `has exited with code ${exitCode}` : `was ended by ${signalCode}`;
  return `Process ${pid} ${end}.`;
}

// A needless change of the digest costs one verification, whereas a missed change serves wrong rows. So the digest
// covers everything that the process can read, and leaves out only what is listed here, or by the caller.
import { createHash, type Hash } from 'node:crypto';
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';

import { checkOptions, MemoirError } from '../../core/facade.js';
import { RESTARTS_VARIABLE } from './supervisor-channel.js';

/** Options of `deployedCodeVersion`. */
export interface DeployedCodeOptions {
  /** The folder that has your package.json and all your code. */
  readonly project: string;
  /** Files and folders that no projection reads, such as the data folder, relative to `project`. Default: none. */
  readonly ignorePaths?: readonly string[] | undefined;
  /** Environment variables that no projection reads, such as `PORT`. A final `*` matches any rest. Default: none. */
  readonly ignoreVariables?: readonly string[] | undefined;
}

/** The variables that describe one process, machine or login. */
const PROCESS_VARIABLES = [
  [RESTARTS_VARIABLE, 'HOSTNAME'],
  // See "Environment variables in spawned processes" in systemd.exec(5).
  ['INVOCATION_ID', 'JOURNAL_STREAM', 'SYSTEMD_EXEC_PID', 'MANAGERPID', 'MEMORY_PRESSURE_WATCH', 'NOTIFY_SOCKET'],
  ['LISTEN_PID', 'LISTEN_PIDFDID', 'WATCHDOG_PID'],
  // Shells, terminals and logins set these.
  ['_', 'PWD', 'OLDPWD', 'SHLVL', 'TERM', 'TMUX', 'TMUX_PANE', 'SUDO_COMMAND', 'XDG_SESSION_ID'],
  ['SSH_AUTH_SOCK', 'SSH_CLIENT', 'SSH_CONNECTION', 'SSH_TTY'],
].flat();

/** Version control and the output of programs change while the code stays the same. */
const CHANGING_FILE = /^\.git$|^nohup\.out$|\.log$/;

/** Type declarations and source maps never run, and they are about half of the files of packages. */
const UNUSED_FILE = /\.d\.[cm]?ts$|\.[cm]?[jt]s\.map$/;

const CHUNK_BYTES = 2 ** 18;

/**
 * Computes a value for the option `codeVersion` from the deployed program, so that a restart of the same release does
 * not compute its projections again. Call it once, after your imports and after you have loaded your settings.
 *
 * The value is a SHA-256 digest of:
 *
 * - the contents of the files in `project`, and in every `node_modules` from which they can import. Links are followed.
 *   `.git`, `*.log`, `nohup.out`, type declarations and source maps are left out;
 * - the environment variables, except those that describe one process or machine, such as `HOSTNAME` and systemd's
 *   `INVOCATION_ID`;
 * - the main script's name, its arguments, and Node's flags;
 * - the time zone, the locale, the platform, and the versions of Node and its libraries.
 *
 * The project's location and the times of its files do not count, so the machines of a cluster get the same value.
 *
 * If a projection depends on anything else, such as a file outside the project or a setting from a database, the value
 * does not change with it. Add that to the value yourself, or pass no `codeVersion`.
 *
 * The digest does not contain your secrets, but a reader of the log who knows all other inputs could test guesses of a
 * weak password against it. One long random secret among the variables, as the starters have, prevents that.
 *
 * @returns undefined if a file has changed since the process started, because the process may have loaded the earlier
 * contents. The store then verifies its projections.
 * @throws `OptionInvalid`
 * @example
 * ```ts
 * import { openStore } from 'memoir';
 * import { fileLog } from 'memoir/log/file';
 * import { deployedCodeVersion } from 'memoir/server/node';
 *
 * export function open(project: string, dir: string) {
 *   const codeVersion = deployedCodeVersion({ project, ignorePaths: [dir], ignoreVariables: ['PORT'] });
 *   return openStore({ tables: {}, log: fileLog({ dir }), codeVersion });
 * }
 * ```
 */
export function deployedCodeVersion(options: DeployedCodeOptions): string | undefined {
  checkOptions('deployedCodeVersion', options, ['project', 'ignorePaths', 'ignoreVariables']);
  const { ignorePaths = [], ignoreVariables = [] } = options;
  if (typeof options.project !== 'string' || !existsSync(options.project))
    throw new MemoirError('OptionInvalid', `project must be an existing folder, got ${options.project}`);
  const project = realpathSync(options.project);
  const main = realPathOf(process.argv[1] ?? project);
  // A folder can hold both data and code, and the code must count.
  const ignored = ignorePaths.map((path) => realPathOf(resolve(project, path))).filter((path) => !isIn(path, main));

  const hash = createHash('sha256');
  hash.update(JSON.stringify([relative(project, main), runtimeSettings(), variablesExcept(ignoreVariables)]));
  const files = new FileDigest(hash, new Set(ignored));
  files.addPackage(project);
  return files.isReliable ? hash.digest('hex') : undefined;
}

function runtimeSettings(): unknown {
  const { timeZone, locale } = new Intl.DateTimeFormat().resolvedOptions();
  const { versions, platform, arch, execArgv, argv } = process;
  return [timeZone, locale, versions, platform, arch, execArgv, argv.slice(2)];
}

function variablesExcept(ignored: readonly string[]): unknown {
  const patterns = [...PROCESS_VARIABLES, ...ignored];
  const isIgnored = (name: string): boolean =>
    patterns.some((pattern) => (pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern));
  const names = Object.keys(process.env).filter((name) => !isIgnored(name));
  return names.toSorted().map((name) => [name, process.env[name]]);
}

/** Adds the names and contents of files to a hash, in an order that is the same on every machine. */
class FileDigest {
  /** False if the process may have loaded other contents than those in the hash. */
  isReliable = true;
  readonly #hash: Hash;
  readonly #ignored: ReadonlySet<string>;
  /** The number of each real path that was added. Links can lead to a path again, even in a cycle. */
  readonly #numbers = new Map<string, number>();
  readonly #chunk = Buffer.allocUnsafe(CHUNK_BYTES);

  constructor(hash: Hash, ignored: ReadonlySet<string>) {
    this.#hash = hash;
    this.#ignored = ignored;
  }

  /**
   * Adds a real path, and the packages that its code can import: those in the `node_modules` of every folder above it.
   * See "Loading from node_modules folders" in Node's documentation of modules.
   */
  addPackage(path: string): void {
    this.#add(path);
    for (let folder = path; folder !== dirname(folder); folder = dirname(folder)) {
      const packages = realPathOf(join(dirname(folder), 'node_modules'));
      if (existsSync(packages)) this.#add(packages);
    }
  }

  #add(path: string): void {
    const number = this.#numbers.get(path);
    if (number !== undefined) return void this.#hash.update(`same ${number}\0`);
    this.#numbers.set(path, this.#numbers.size);
    try {
      const stats = statSync(path);
      if (stats.isDirectory()) this.#addFolder(path);
      else if (stats.isFile()) this.#addFile(path, stats.size);
      else return;
      // Unlike the time of modification, this time cannot be set back, as `rsync` and `tar` do.
      if (statSync(path).ctimeMs >= performance.timeOrigin) this.isReliable = false;
    } catch {
      // The program cannot have loaded anything from a dangling link, or from a path that it may not use.
      if (isAccessible(path)) this.isReliable = false;
    }
  }

  #addFolder(folder: string): void {
    const entries = readdirSync(folder, { withFileTypes: true }).toSorted((a, b) => (a.name < b.name ? -1 : 1));
    this.#hash.update('folder\0');
    for (const entry of entries) {
      const isLink = entry.isSymbolicLink();
      const path = isLink ? realPathOf(join(folder, entry.name)) : join(folder, entry.name);
      if (this.#ignored.has(path) || CHANGING_FILE.test(entry.name) || UNUSED_FILE.test(entry.name)) continue;
      this.#hash.update(`${entry.name}\0`);
      if (isLink) this.addPackage(path);
      else this.#add(path);
    }
    this.#hash.update('\0');
  }

  #addFile(path: string, size: number): void {
    const file = openSync(path, 'r');
    try {
      this.#hash.update(`file ${size}\0`);
      for (let bytes; (bytes = readSync(file, this.#chunk)) > 0;) this.#hash.update(this.#chunk.subarray(0, bytes));
    } finally {
      closeSync(file);
    }
  }
}

/** Returns the path itself if it leads to nothing. */
function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}

function isIn(folder: string, path: string): boolean {
  return (path + sep).startsWith(folder + sep);
}

/** Whether the process may read the file, or the files in the folder. */
function isAccessible(path: string): boolean {
  try {
    accessSync(path, statSync(path).isDirectory() ? constants.X_OK : constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

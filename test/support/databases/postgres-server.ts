import { execFile, execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import pg from 'pg';

import { freePorts } from './database-cluster.ts';

const READY_MS = 60_000;
const PASSWORD = 'secret';

/** Debian has the programs of each version of PostgreSQL in a folder of their own, and pgbouncer in /usr/sbin. */
function searchPath(): string {
  const root = '/usr/lib/postgresql';
  const versions = fs.existsSync(root) ? fs.readdirSync(root).toSorted((a, b) => Number(b) - Number(a)) : [];
  return [...versions.map((version) => join(root, version, 'bin')), process.env['PATH'], '/usr/sbin'].join(':');
}

/** Neither program runs as root. */
function owner(): { readonly uid: number; readonly gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'nobody']));
  return { uid: idOf('-u'), gid: idOf('-g') };
}

/** Runs one statement on a connection of its own, and returns its rows as arrays. */
export async function sql(url: string, text: string, values?: unknown[]): Promise<unknown[][]> {
  const client = new pg.Client({ connectionString: url });
  client.on('error', () => undefined); // the query rejects, too
  await client.connect();
  try {
    return [await client.query({ text, rowMode: 'array', ...(values && { values }) })].flat().at(-1)!.rows;
  } finally {
    await client.end();
  }
}

/** A program that serves on a port of this machine, with a temporary folder. */
abstract class LocalServer {
  readonly dir = fs.mkdtempSync(join(tmpdir(), 'memoir-postgres-'));
  port: number;
  readonly #options = { ...owner(), cwd: this.dir, env: { PATH: searchPath(), PGPASSWORD: PASSWORD } };
  #child: ChildProcess | undefined;
  /** A test run that ends early must not leave servers behind. */
  readonly #killNow = (): void => this.signal('SIGKILL');

  constructor(port: number) {
    this.port = port;
    const { uid, gid } = this.#options;
    if (uid !== undefined) fs.chownSync(this.dir, uid, gid!);
    process.on('exit', this.#killNow);
  }

  /** For the superuser. */
  get url(): string {
    return this.urlOf('memoir', PASSWORD);
  }

  urlOf(user: string, password: string, database = 'postgres'): string {
    return `postgres://${user}:${password}@127.0.0.1:${this.port}/${database}`;
  }

  /** Kills the server and its sessions as a crash would. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    this.signal('SIGKILL');
    await once(child, 'exit');
  }

  async stop(): Promise<void> {
    await this.kill();
    process.off('exit', this.#killNow);
    fs.rmSync(this.dir, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Sends a signal to the server and its children, which PostgreSQL puts into process groups of their own. */
  signal(signal: NodeJS.Signals): void {
    const child = this.#child;
    if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    // It must not start further children meanwhile.
    child.kill('SIGSTOP');
    const children = fs.readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8');
    for (const pid of children.split(' ').filter(Boolean)) {
      try {
        process.kill(Number(pid), signal);
      } catch {
        // It has ended by itself.
      }
    }
    child.kill(signal);
  }

  protected async run(command: string, args: readonly string[]): Promise<void> {
    await promisify(execFile)(command, args, this.#options).catch((cause: unknown) => {
      throw new Error(`${command} has failed; on Debian, it is in the package postgresql`, { cause });
    });
  }

  /** Starts the program, and resolves when it answers. */
  protected async launch(command: string, args: readonly string[]): Promise<void> {
    const path = join(this.dir, 'output.log');
    for (const end = Date.now() + READY_MS; ; await sleep(20)) {
      // PostgreSQL does not start while sessions of a killed server are still ending.
      if (this.#child === undefined || this.#child.exitCode !== null || this.#child.signalCode !== null) {
        const log = fs.openSync(path, 'a');
        this.#child = spawn(command, args, { ...this.#options, stdio: ['ignore', log, log] });
        fs.closeSync(log);
        await once(this.#child, 'spawn').catch((cause: unknown) => {
          throw new Error(`${command} is not installed: run apt-get install postgresql pgbouncer`, { cause });
        });
      }
      if (await sql(this.url, 'select').then(Boolean, () => false)) return;
      if (Date.now() > end) throw new Error(`${command} is not ready:\n${fs.readFileSync(path, 'utf8').slice(-2000)}`);
    }
  }
}

/** A server of PostgreSQL with its default settings, to be killed, paused, copied and promoted. */
export class PostgresServer extends LocalServer {
  readonly data = join(this.dir, 'data');
  // Shared memory of the other kinds would outlive a killed server.
  readonly #settings = ['listen_addresses=127.0.0.1', 'unix_socket_directories=', 'dynamic_shared_memory_type=mmap'];

  /** @param settings each as `name=value` */
  static async start(settings: readonly string[] = []): Promise<PostgresServer> {
    const server = new PostgresServer((await freePorts(1))[0]!);
    server.#settings.push(...settings);
    const file = join(server.dir, 'password');
    fs.writeFileSync(file, PASSWORD, { mode: 0o644 });
    const access = ['--username=memoir', `--pwfile=${file}`, '--auth=scram-sha-256'];
    return server.#prepare('initdb', [...access, '--locale=C', '--encoding=UTF8']);
  }

  /** Starts a hot standby that streams from this server, under the name `standby`. */
  async startStandby(): Promise<PostgresServer> {
    const standby = new PostgresServer((await freePorts(1))[0]!);
    const source = `--dbname=${this.url}?application_name=standby`;
    return standby.#prepare('pg_basebackup', [source, '--write-recovery-conf', '--checkpoint=fast']);
  }

  async #prepare(command: string, args: readonly string[]): Promise<this> {
    try {
      await this.run(command, [`--pgdata=${this.data}`, '--no-sync', ...args]);
      await this.restart();
      return this;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  override async stop(): Promise<void> {
    await this.kill();
    // A killed server leaves a small segment of shared memory, whose id ends the seventh line of this file.
    const path = join(this.data, 'postmaster.pid');
    const id = fs.existsSync(path) ? fs.readFileSync(path, 'utf8').split('\n')[6]?.split(' ').at(-1) : undefined;
    if (id !== undefined) spawnSync('ipcrm', ['--shmem-id', id]);
    await super.stop();
  }

  /** Kills the server if it runs, and starts it again with its data. */
  async restart(): Promise<void> {
    await this.kill();
    const flags = this.#settings.map((setting) => `--${setting}`);
    await this.launch('postgres', ['-D', this.data, '-p', String(this.port), ...flags]);
  }

  /** Changes a setting, and resolves when new sessions have it. */
  async set(name: string, value: string): Promise<void> {
    await sql(this.url, `alter system set ${name} = ${pg.escapeLiteral(value)}`);
    await sql(this.url, 'select pg_reload_conf()');
    await this.until('current_setting($1) = $2', [name, value]);
  }

  async until(condition: string, values?: unknown[]): Promise<void> {
    while ((await sql(this.url, `select ${condition}`, values))[0]![0] !== true) await sleep(20);
  }

  /** Makes commits wait for the standby. Resolves when it has all earlier ones. */
  async waitForStandby(): Promise<void> {
    await this.set('synchronous_standby_names', 'standby');
    await this.until("exists (select from pg_stat_replication where sync_state = 'sync')");
    await sql(this.url, "select pg_logical_emit_message(true, 'test', 'a commit that waits')");
  }

  /** Lets this standby get all that a primary has, and nothing that it commits from now on. */
  async detachFrom(primary: PostgresServer): Promise<void> {
    const [[position]] = (await sql(primary.url, 'select pg_current_wal_lsn()')) as [[string]];
    await this.until('pg_last_wal_replay_lsn() >= $1', [position]);
    await this.set('primary_conninfo', '');
    await this.until('not exists (select from pg_stat_wal_receiver)');
  }

  /** Kills a primary, moves this standby to its address, and promotes it. Clients meet it as a standby first. */
  async takeOverFrom(primary: PostgresServer): Promise<void> {
    await primary.stop();
    await this.set('primary_conninfo', '');
    this.port = primary.port;
    await this.restart();
    await sql(this.url, 'select pg_promote()');
  }
}

/** PgBouncer in transaction mode, with fewer sessions than a test has connections. */
export class PgBouncer extends LocalServer {
  static async start(server: PostgresServer): Promise<PgBouncer> {
    const bouncer = new PgBouncer((await freePorts(1))[0]!);
    const [users, settings] = [join(bouncer.dir, 'users.txt'), join(bouncer.dir, 'pgbouncer.ini')];
    const lines = [
      '[databases]',
      `postgres = host=127.0.0.1 port=${server.port}`,
      '[pgbouncer]',
      `listen_addr = 127.0.0.1\nlisten_port = ${bouncer.port}\nunix_socket_dir =`,
      `auth_type = scram-sha-256\nauth_file = ${users}`,
      'pool_mode = transaction\ndefault_pool_size = 3\nserver_round_robin = 1\nserver_login_retry = 1',
    ];
    fs.writeFileSync(users, `"memoir" "${PASSWORD}"\n`, { mode: 0o644 });
    fs.writeFileSync(settings, lines.join('\n'), { mode: 0o644 });
    await bouncer.launch('pgbouncer', [settings]);
    return bouncer;
  }
}

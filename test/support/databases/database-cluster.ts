import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const NODES = 3;
const READY_MS = 30_000;
/** Debian installs nats-server in /usr/sbin, which is not in the path of every user. */
const ENV = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin` };

/** How to run one kind of server. */
interface Server {
  readonly command: string;
  readonly debianPackage: string;
  /** The arguments of a node; `ports` has three for each node: clients, other nodes, monitoring. */
  args(dir: string, node: number, ports: readonly (readonly number[])[], options: ClusterOptions): readonly string[];
  /** Where a node says with status 200 that it takes part in the cluster. */
  healthUrl(ports: readonly number[]): string;
  clientUrl(ports: readonly number[], isSecure: boolean): string;
}

export interface ClusterOptions {
  /** 3 by default. A single NATS server is not clustered. */
  readonly nodes?: number;
  /** Further arguments for each node. */
  readonly args?: readonly string[];
  /** Whether clients must use TLS; `certificates` has those of the nodes then. */
  readonly isSecure?: boolean;
  /** How much data a node takes. */
  readonly bytesMax?: number;
  /** Further settings of JetStream. */
  readonly jetstream?: Readonly<Record<string, unknown>>;
  /** Further settings of NATS servers. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

const local = (port: number | undefined, protocol = 'http'): string => `${protocol}://127.0.0.1:${port}`;

const etcd: Server = {
  command: 'etcd',
  debianPackage: 'etcd-server',
  args: (dir, node, ports, { isSecure = false, bytesMax = 2 ** 31 }) => [
    '--name',
    `node${node}`,
    '--data-dir',
    join(dir, `node${node}`),
    `--auto-tls=${isSecure}`,
    '--listen-client-urls',
    etcd.clientUrl(ports[node]!, isSecure),
    '--advertise-client-urls',
    etcd.clientUrl(ports[node]!, isSecure),
    '--listen-metrics-urls',
    local(ports[node]![2]),
    '--listen-peer-urls',
    local(ports[node]![1]),
    '--initial-advertise-peer-urls',
    local(ports[node]![1]),
    '--initial-cluster',
    ports.map(([, peer], i) => `node${i}=${local(peer)}`).join(','),
    '--logger',
    'zap',
    '--log-level',
    'warn',
    '--quota-backend-bytes',
    String(bytesMax),
  ],
  healthUrl: ([, , monitoring]) => `${local(monitoring)}/health`,
  clientUrl: ([client], isSecure) => local(client, isSecure ? 'https' : 'http'),
};

const nats: Server = {
  command: 'nats-server',
  debianPackage: 'nats-server',
  args(dir, node, ports, { isSecure, bytesMax = 2 ** 30, jetstream, settings: further }) {
    const [client, peer, monitoring] = ports[node]!;
    const routes = ports.map(([, other]) => local(other, 'nats'));
    const settings = {
      server_name: `node${node}`,
      listen: `127.0.0.1:${client}`,
      http: `127.0.0.1:${monitoring}`,
      jetstream: {
        store_dir: join(dir, `node${node}`),
        max_mem: 2 ** 26,
        max_file: bytesMax,
        ...jetstream,
      },
      ...(ports.length > 1 && { cluster: { name: 'test', listen: `127.0.0.1:${peer}`, routes } }),
      ...(isSecure === true && { tls: createCertificate(join(dir, `node${node}`)) }),
      ...further,
    };
    const path = join(dir, `node${node}.conf`);
    writeFileSync(path, JSON.stringify(settings));
    return ['--config', path];
  },
  healthUrl: ([, , monitoring]) => `${local(monitoring)}/healthz`,
  clientUrl: ([client]) => local(client, 'nats'),
};

const servers = { etcd, nats };

/** Such as `2.9.10`. Empty if it is not installed, which starting a cluster reports. */
export function natsVersion(): string {
  const { output } = spawnSync(nats.command, ['--version'], { env: ENV });
  return /\d+\.\d+\.\d+/.exec(String(output))?.[0] ?? '';
}

/** Creates a certificate for this machine; `@nats-io/transport-node` expects `localhost`. etcd does so by itself. */
function createCertificate(dir: string): object {
  mkdirSync(dir, { recursive: true });
  const files = { cert_file: join(dir, 'cert.pem'), key_file: join(dir, 'key.pem') };
  execFileSync('openssl', [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-days',
    '2',
    '-subj',
    '/CN=127.0.0.1',
    '-addext',
    'subjectAltName=IP:127.0.0.1,DNS:localhost',
    '-out',
    files.cert_file,
    '-keyout',
    files.key_file,
  ]);
  return files;
}

/** The nodes of a database on this machine, in a temporary folder, to be killed and paused. */
export class DatabaseCluster {
  /** The URLs for clients, one for each node. */
  readonly urls: readonly string[];
  readonly dir = mkdtempSync(join(tmpdir(), 'memoir-cluster-'));
  readonly #server: Server;
  readonly #options: ClusterOptions;
  readonly #ports: readonly (readonly number[])[];
  readonly #processes: (ChildProcess | undefined)[] = [];
  /** A test run that ends early must not leave servers behind. */
  readonly #killAll = (): void => {
    for (const process of this.#processes) process?.kill('SIGKILL');
  };

  private constructor(server: Server, ports: readonly (readonly number[])[], options: ClusterOptions) {
    this.#server = server;
    this.#ports = ports;
    this.#options = options;
    this.urls = ports.map((own) => server.clientUrl(own, options.isSecure === true));
    process.on('exit', this.#killAll);
  }

  static async start(kind: keyof typeof servers, options: ClusterOptions = {}): Promise<DatabaseCluster> {
    const { nodes = NODES } = options;
    const ports = await freePorts(nodes * 3);
    const perNode = Array.from({ length: nodes }, (_, node) => ports.slice(node * 3, node * 3 + 3));
    const cluster = new DatabaseCluster(servers[kind], perNode, options);
    try {
      for (let node = 0; node < nodes; node++) cluster.#launch(node);
      await cluster.ready();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** The certificates of the nodes, in PEM. */
  get certificates(): readonly string[] {
    const file = this.#server === etcd ? 'fixtures/client/cert.pem' : 'cert.pem';
    return this.#ports.map((_, node) => readFileSync(join(this.dir, `node${node}`, file), 'utf8'));
  }

  /** Kills a node as a crash would, with SIGKILL. */
  async kill(node: number): Promise<void> {
    const process = this.#processes[node];
    this.#processes[node] = undefined;
    if (process === undefined || process.exitCode !== null || process.signalCode !== null) return;
    process.kill('SIGKILL');
    await once(process, 'exit');
  }

  /** Stops a node from running, while its connections stay open. */
  pause(node: number): void {
    this.#processes[node]!.kill('SIGSTOP');
  }

  continue(node: number): void {
    this.#processes[node]!.kill('SIGCONT');
  }

  /** Lets every write of a node fail, as on a full disk. It may end by itself; `restart` gives it space again. */
  fillDisk(node: number): void {
    execFileSync('prlimit', ['--pid', String(this.#processes[node]!.pid), '--fsize=1:unlimited']);
  }

  /** Makes NATS servers reload their configuration, with other further settings. */
  reload(settings: Readonly<Record<string, unknown>>): void {
    for (const [node, process] of this.#processes.entries()) {
      this.#server.args(this.dir, node, this.#ports, { ...this.#options, settings });
      process?.kill('SIGHUP');
    }
  }

  /** Starts a killed node again, with its data. */
  async restart(node: number): Promise<void> {
    await this.kill(node);
    this.#launch(node);
    await this.ready(node);
  }

  /** Resolves when a node takes part in the cluster, or all do. */
  async ready(node?: number): Promise<void> {
    if (node === undefined) return void (await Promise.all(this.#ports.map((_, each) => this.ready(each))));
    const url = this.#server.healthUrl(this.#ports[node]!);
    for (const end = Date.now() + READY_MS; ; await sleep(50)) {
      const process = this.#processes[node]!;
      const isHealthy = await fetch(url, { signal: AbortSignal.timeout(1_000) }).then(
        (response) => response.ok,
        () => false,
      );
      if (isHealthy) return;
      const hasEnded = process.exitCode !== null || process.signalCode !== null || process.pid === undefined;
      if (hasEnded || Date.now() > end) throw new Error(this.#failure(node, hasEnded));
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((_, node) => this.kill(node)));
    process.off('exit', this.#killAll);
    rmSync(this.dir, { recursive: true, force: true });
  }

  #launch(node: number): void {
    const { args: further = [] } = this.#options;
    const args = [...this.#server.args(this.dir, node, this.#ports, this.#options), ...further];
    const log = openSync(this.#logOf(node), 'a');
    const child = spawn(this.#server.command, args, { stdio: ['ignore', log, log], env: ENV });
    closeSync(log);
    child.on('error', () => undefined); // `ready` reports that there is no process
    this.#processes[node] = child;
  }

  #logOf(node: number): string {
    return join(this.dir, `node${node}.log`);
  }

  #failure(node: number, hasEnded: boolean): string {
    const { command, debianPackage } = this.#server;
    if (this.#processes[node]!.pid === undefined)
      return `${command} is not installed: run apt-get install ${debianPackage}`;
    const log = readFileSync(this.#logOf(node), 'utf8').slice(-2_000);
    return `node ${node} of ${command} ${hasEnded ? 'has ended' : `is not ready after ${READY_MS} ms`}:\n${log}`;
  }
}

/**
 * Free ports below 32768: from there on, Linux gives them to outgoing connections, and a killed node could not get its
 * port back.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = 20_000 + Math.floor(Math.random() * 12_000);
    if ((await reserve(port)) && (await isFree(port))) ports.push(port);
  }
  return ports;
}

/**
 * Locks a port number until this process exits, by binding the UDP port with that number. Without a lock, another test
 * could take the TCP port before its server starts, or while the server is down.
 */
function reserve(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref();
  return new Promise((resolve) => {
    socket.on('error', () => socket.close(() => resolve(false)));
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => resolve(true));
  });
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.on('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

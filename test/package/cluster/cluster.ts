import { join } from 'node:path';

import { expect, inject, onTestFailed, onTestFinished, vi } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { certificate } from '../../support/network/certificate.js';
import type * as Client from './client.js';
import { Network } from './network.js';
import { NodeProcess, type Ending, type Report, type Version } from './node-process.js';

export const { allNotes, connectTo } = (await import(join(inject('installed'), 'client.js'))) as typeof Client;

export const FOUNDERS = ['a', 'b', 'c'] as const;
const IDS: readonly string[] = [...FOUNDERS, 'd'];

/** A node that lags by more needs a snapshot, and copies the history. */
export const ENTRIES_KEPT = 1000;

/** The time limit only ends a test that hangs. */
export const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: 90_000, interval: 25 });

/** Prints how long a step takes, which nothing asserts. */
export async function timed(what: string, step: () => Promise<unknown>): Promise<void> {
  const start = performance.now();
  await step();
  console.log(`${what}: ${Math.round(performance.now() - start)} ms`);
}

interface Founding {
  readonly hasProxies?: boolean;
  /** By id, for the nodes that do not use the default. */
  readonly electionMs?: Readonly<Record<string, number>>;
  readonly version?: Version;
}

/** Processes of the installed package on loopback, with mutual TLS. They end with the test. */
export class Cluster {
  readonly folder = testFolder();
  readonly inbox = join(this.folder, 'inbox');
  /** Those that are open, by id. */
  readonly nodes = new Map<string, NodeProcess>();
  readonly reports: Report[] = [];
  /** Has an effect only with `hasProxies`. */
  readonly network = new Network();
  readonly #proxyPorts = new Map<string, number>();
  readonly #started: NodeProcess[] = [];
  readonly #ports: readonly number[];
  readonly #tls = certificate(this.folder, 'cluster');
  #electionMs: Founding['electionMs'];

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    onTestFailed(() => console.error(this.reports, ...this.outputs.map((output) => output.slice(-2000))));
    onTestFinished(async () => {
      await Promise.all(this.#started.map((node) => node.stop('a crash')));
    });
  }

  /** Starts three nodes of the first release. */
  static async found({ hasProxies, version, electionMs }: Founding = {}): Promise<Cluster> {
    const cluster = new Cluster(await freePorts(2 * IDS.length));
    cluster.#electionMs = electionMs;
    if (hasProxies === true) await cluster.#startProxies();
    await Promise.all(FOUNDERS.map((id) => cluster.start(id, 1, version)));
    await cluster.untilActive(1);
    return cluster;
  }

  /** What each process has logged so far. */
  get outputs(): readonly string[] {
    return this.#started.map(({ output }) => output);
  }

  node(id: string): NodeProcess {
    return this.nodes.get(id)!;
  }

  url(id: string): string {
    return `http://127.0.0.1:${this.#httpPort(id)}`;
  }

  connect() {
    const client = connectTo(() => [...this.nodes.keys()].map((id) => this.url(id)));
    onTestFinished(() => client.close());
    return client;
  }

  async start(id: string, release: number, version?: Version): Promise<void> {
    const founders = Object.fromEntries(FOUNDERS.map((one) => [one, this.#address(one)]));
    const entrance =
      id in founders ? { bootstrap: founders } : { join: [...this.nodes.keys()].map((one) => this.#address(one)) };
    const limits = { snapshotEvery: 100, entriesKept: ENTRIES_KEPT };
    const electionMs = this.#electionMs?.[id];
    const raft = {
      id,
      address: `127.0.0.1:${this.#raftPort(id)}`,
      advertise: this.#address(id),
      tls: this.#tls,
      ...entrance,
      ...limits,
      ...(electionMs !== undefined && { electionMs }),
    };
    const order = {
      release,
      raft,
      dir: join(this.folder, id),
      port: this.#httpPort(id),
      inbox: this.inbox,
    };
    const node = new NodeProcess(order, (report) => this.reports.push(report), version);
    this.#started.push(node);
    await node.opened;
    this.network.pids.set(id, (await node.call('raftStatus')).pid);
    this.nodes.set(id, node);
  }

  stop(id: string, ending: Ending): Promise<number | null> {
    const node = this.node(id);
    this.nodes.delete(id);
    return node.stop(ending);
  }

  /** Makes a call without arguments on all nodes. */
  all<N extends 'status' | 'raftStatus' | 'rows' | 'hash'>(name: N) {
    return Promise.all([...this.nodes.values()].map((node) => node.call(name, ...([] as never))));
  }

  /** The ids that the nodes report, without duplicates. */
  async clusterIds(): Promise<(string | undefined)[]> {
    return [...new Set((await this.all('raftStatus')).map(({ clusterId }) => clusterId))];
  }

  /** Waits until all nodes follow one of them. */
  leader(): Promise<string> {
    return until(async () => {
      const leaders = [...new Set((await this.all('status')).map(({ leader }) => leader))];
      expect(leaders).toEqual([expect.toBeOneOf([...this.nodes.keys()])]);
      return leaders[0]!;
    });
  }

  /** Makes a node the leader. */
  elect(id: string): Promise<void> {
    return until(async () => {
      await this.node(id).call('transferLeadership', id);
      expect(await this.leader()).toBe(id);
    });
  }

  /** Waits until all nodes run a release, and have a vote. */
  untilActive(release: number): Promise<void> {
    const members = [...this.nodes.keys()].map((id) => expect.objectContaining({ id, isVoter: true }) as unknown);
    return until(async () => {
      for (const status of await this.all('status'))
        expect(status).toMatchObject({ state: 'running', release, members: expect.arrayContaining(members) });
    });
  }

  /** Waits until all nodes have applied the same entries, and returns their hashes without duplicates. */
  hashes(): Promise<string[]> {
    return until(async () => {
      const states = await this.all('hash');
      expect(new Set(states.map(({ index }) => index)).size).toBe(1);
      return [...new Set(states.map(({ hash }) => hash))];
    });
  }

  async #startProxies(): Promise<void> {
    const ports = await freePorts(IDS.length);
    for (const [i, id] of IDS.entries()) {
      this.#proxyPorts.set(id, ports[i]!);
      await this.network.forward(id, ports[i]!, this.#raftPort(id));
    }
  }

  #address(id: string): string {
    return `127.0.0.1:${this.#proxyPorts.get(id) ?? this.#raftPort(id)}`;
  }

  #raftPort(id: string): number {
    return this.#ports[IDS.indexOf(id)]!;
  }

  #httpPort(id: string): number {
    return this.#ports[IDS.length + IDS.indexOf(id)]!;
  }
}

import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { onTestFinished, vi } from 'vitest';

import { hashicorpRaft, type RaftConsensus, type RaftOptions } from '../../../src/entries/raft.js';
import type { ConsensusListener } from '../../../src/fsm/node/consensus.js';
import type { Entry, FsmSnapshot } from '../../../src/fsm/types.js';
import { freePorts } from '../databases/database-cluster.js';
import { testFolder } from '../folders/temporary-folders.js';
import { root } from '../repository/repository.js';

export const ELECTION_MS = 300;

export function buildRaftd(): void {
  execFileSync(process.execPath, [join(root, 'raftd/build.mjs'), 'build']);
}

export const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: 20_000, interval: 20 });

/** A state machine whose state is the text of its entries. */
export class TextListener implements ConsensusListener {
  texts: string[] = [];
  /** The texts that came as entries. */
  readonly applied: string[] = [];
  readonly leaders: (string | undefined)[] = [];
  readonly failures: unknown[] = [];
  snapshots = 0;
  released = 0;

  constructor(readonly id: string) {}

  apply(entries: readonly Entry[]): Promise<void> {
    const texts = entries.map(({ data }) => Buffer.from(data).toString());
    this.texts.push(...texts);
    this.applied.push(...texts);
    return Promise.resolve();
  }

  snapshot(): Promise<FsmSnapshot> {
    this.snapshots++;
    const pieces = [Buffer.alloc(0), Buffer.from(JSON.stringify(this.texts))];
    async function* persist() {
      for (const piece of pieces) yield await Promise.resolve(piece);
    }
    return Promise.resolve({ index: 0, term: 0, persist, release: () => void this.released++ });
  }

  async restore(source: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of source as AsyncIterable<Uint8Array>) chunks.push(chunk);
    this.texts = JSON.parse(Buffer.concat(chunks).toString()) as string[];
  }

  respond(request: Uint8Array): Promise<Uint8Array> {
    return Promise.resolve(Buffer.concat([Buffer.from(`${this.id}:`), request]));
  }

  onLeader(leader: string | undefined): void {
    this.leaders.push(leader);
  }

  onFailure(error: unknown): void {
    this.failures.push(error);
  }
}

export interface TestNode {
  readonly raft: RaftConsensus;
  readonly listener: TextListener;
  readonly log: readonly string[];
}

const IDS = ['a', 'b', 'c', 'd'] as const;
export type Id = (typeof IDS)[number];

/** Folders and addresses for four nodes, which are closed when the test ends. */
export async function raftNodes() {
  const folder = testFolder();
  const ports = await freePorts(IDS.length);
  const addresses = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`])) as Record<Id, string>;
  const founders = { a: addresses.a, b: addresses.b, c: addresses.c };
  const started: TestNode[] = [];
  onTestFinished(async () => {
    await Promise.all(started.map(({ raft }) => raft.close()));
  });
  const optionsOf = (id: Id) => ({ id, dir: join(folder, id), address: addresses[id], electionMs: ELECTION_MS });

  async function start(id: Id, options: Partial<RaftOptions> = {}, listener = new TextListener(id)): Promise<TestNode> {
    const log: string[] = [];
    const raft = await hashicorpRaft({ ...optionsOf(id), onLog: (line) => log.push(line), ...options }).start(listener);
    started.push({ raft, listener, log });
    return { raft, listener, log };
  }

  return {
    folder,
    addresses,
    founders,
    optionsOf,
    start,
    wipe: (id: Id) => rmSync(join(folder, id), { recursive: true }),
    /** Starts `a` as the leader of its own cluster. */
    async alone(options: Partial<RaftOptions> = {}, listener?: TextListener): Promise<TestNode> {
      return leaderOf([await start('a', { bootstrap: true, ...options }, listener)]);
    },
    /** Starts three nodes, and returns the leader first. */
    async three(options: Partial<RaftOptions> = {}): Promise<[TestNode, TestNode, TestNode]> {
      const nodes = await Promise.all(IDS.slice(0, 3).map((id) => start(id, { bootstrap: founders, ...options })));
      await untilVoters(nodes, ['a', 'b', 'c']);
      const leader = await leaderOf(nodes);
      return [leader, ...nodes.filter((node) => node !== leader)] as [TestNode, TestNode, TestNode];
    },
  };
}

/** Waits until the nodes agree on a leader among them. */
export function leaderOf(nodes: readonly TestNode[]): Promise<TestNode> {
  return until(async () => {
    const leader = nodes.find(({ raft }) => nodes.every(({ listener }) => listener.leaders.at(-1) === raft.id));
    if (leader === undefined) throw new Error('there is no leader');
    await leader.raft.readBarrier();
    return leader;
  });
}

export function untilVoters(nodes: readonly TestNode[], ids: readonly string[]): Promise<void> {
  return until(async () => {
    for (const { raft } of nodes) {
      const { members, joinProblem } = await raft.status();
      const found = members.map(({ id, isVoter }) => (isVoter ? id : `(${id})`)).toSorted();
      if (joinProblem !== undefined || found.join() !== ids.toSorted().join())
        throw new Error(`${raft.id} has the members ${found.join()}: ${joinProblem}`);
    }
  });
}

export const propose = ({ raft }: TestNode, text: string, isOrdered = true) =>
  raft.propose(Buffer.from(text), isOrdered);

export async function ask({ raft }: TestNode, text: string): Promise<string> {
  return Buffer.from(await raft.requestLeader(Buffer.from(text))).toString();
}

import { useThreads } from '../durable/folder.js';
import { driverCommand, launch, ROOT } from '../harness/launch.js';
import { runInLockstep } from '../harness/lockstep.js';
import type { Measured } from '../harness/measure.js';
import { casesOf } from '../live/cases.js';
import { peerCommand } from '../peers/measure.js';
import { MEMOIR } from '../peers/places.js';
import { rowsFile } from '../peers/prepare.js';
import type { Measured as MeasuredInMemory } from '../peers/workload.js';

/** Times of one process by name. Less is better. */
export type Times = Readonly<Record<string, number>>;

/** Measurements in which several stores take turns, so that the results of a round can be compared. */
export interface Group {
  readonly title: string;
  /** The most rounds. There are fewer if time is short. */
  readonly rounds: number;
  /** Whether a round takes so long that a slow machine may have time for only one. */
  readonly isLong?: boolean;
  /** How long three rounds take on the machine of docs/performance.md, in s. Earlier groups leave this time. */
  readonly seconds: number;
  /** Prepares a store that all rounds use. */
  readonly prepare?: (peer: string) => void;
  /** Measures a round: the stores in this order, each in a process of its own. */
  readonly measure: (
    peers: readonly string[],
    times: readonly string[],
  ) => readonly Times[] | Promise<readonly Times[]>;
}

export type GroupName = 'few' | 'many' | 'single' | 'concurrent' | 'reopening' | 'live';

export interface Sizes {
  /** Rows in memory: of a usual store, and of a large one. If they are equal, it is measured once. */
  readonly few: number;
  readonly many: number;
  /** Rows of the folder that is opened. */
  readonly reopened: number;
  /** Duration of the commits, as in `bench:durable`. The first second of an empty store is not typical. */
  readonly seconds: number;
  readonly smoke: boolean;
}

export const SIZES: Sizes = { few: 100_000, many: 1_000_000, reopened: 1_000_000, seconds: 3, smoke: false };
export const SMOKE: Sizes = { few: 1000, many: 1000, reopened: 2000, seconds: 0.01, smoke: true };

const ROUNDS = 9;

/** All groups in the order of execution. The last one has the longest rounds. */
export function groupsOf(sizes: Sizes): Readonly<Record<GroupName, Group>> {
  return {
    few: inMemory(sizes.few, 80),
    single: commits(1, 70, sizes),
    concurrent: commits(64, 100, sizes),
    reopening: reopening(sizes),
    live: {
      title: 'live queries',
      rounds: ROUNDS,
      seconds: 10,
      measure: () => [{ ms: launch('live', casesOf(sizes.smoke).affected).figures['ns']! / 1e6 }],
    },
    many: { ...inMemory(sizes.many, 255), isLong: true },
  };
}

/** Rows per workload that writes, as in `bench:peers`. */
const CAP = 20_000;

function inMemory(rows: number, seconds: number): Group {
  const agree = agreement();
  return {
    title: `${rows.toLocaleString('en')} rows in memory`,
    rounds: ROUNDS,
    seconds,
    async measure(peers, only) {
      const order = { memoir: MEMOIR, rows, cap: CAP, only, data: rowsFile(rows), memory: false, lockstep: true };
      const commands = peers.map((peer) => peerCommand({ ...order, peer }));
      const results = (await runInLockstep(commands, ROOT)) as readonly MeasuredInMemory[];
      for (const [i, { checks }] of results.entries()) agree(peers[i]!, checks);
      return results.map(({ ns }) => ns);
    },
  };
}

function commits(writers: number, seconds: number, sizes: Sizes): Group {
  const rows = Math.ceil(sizes.seconds * 100_000); // more than memoir commits in this time
  const base = { part: 'commits', fsync: 'always', writers, seconds: sizes.seconds, rows, suffix: 0, heap: 2048 };
  return {
    title: `commits, ${writers} in flight`,
    rounds: ROUNDS,
    seconds,
    async measure(peers) {
      useThreads(writers);
      const commands = peers.map((peer) => driverCommand('durable', { ...base, peer, lockstep: true }));
      return ((await runInLockstep(commands, ROOT)) as readonly Measured[]).map(({ figures }) => figures);
    },
  };
}

function reopening({ reopened: rows }: Sizes): Group {
  const agree = agreement();
  const heap = Math.max(2048, Math.ceil(rows / 100));
  return {
    title: `opening ${rows.toLocaleString('en')} rows`,
    rounds: 5,
    seconds: 55,
    prepare: (peer) => void launch('summary', { part: 'fill', peer, rows, heap }),
    measure: (peers) =>
      peers.map((peer) => {
        const { ms, ...content } = launch('summary', { part: 'open', peer, rows, heap }).figures;
        agree(peer, content);
        return { ms: ms! };
      }),
  };
}

/** Returns a function that throws if a store has read other rows than the first one. */
function agreement(): (peer: string, read: Readonly<Record<string, number>>) => void {
  let first: string | undefined;
  return (peer, read) => {
    const text = JSON.stringify(Object.fromEntries(Object.entries(read).toSorted(([a], [b]) => (a < b ? -1 : 1))));
    first ??= text;
    if (text !== first) throw new Error(`${peer} has read other rows than the first store: ${text}, not ${first}`);
  };
}

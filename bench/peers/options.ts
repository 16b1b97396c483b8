import { parseArgs } from 'node:util';

import { MEMDB, MEMOIR, SQLITE } from '../harness/peer-titles.js';
import { WORKLOADS } from './workload.js';

/** A build of memoir to measure. */
export interface Build {
  readonly name: string;
  readonly entry: string;
}

export interface Options {
  readonly rows: number;
  readonly rounds: number;
  readonly cap: number;
  readonly peers: readonly string[];
  readonly only: readonly string[];
  /** Other builds to compare with the current one. */
  readonly builds: readonly Build[];
  readonly lockstep: boolean;
  readonly smoke: boolean;
}

export const PEERS = [MEMOIR, MEMDB, SQLITE];

export const USAGE = `npm run bench -- peers [options]
  --rows 100000              rows to load
  --rounds 9                 runs per peer
  --cap 20000                maximum rows per workload that writes; the default is a tenth of the rows
  --peers a,b                some of ${PEERS.join(', ')}
  --only W1,W5hit            some of ${WORKLOADS.join(', ')}
  --memoir [name=]path       dist/index.js of another build, to compare as memoir@name; can be repeated
  --lockstep                 time each workload on one peer right after the other
  --smoke                    1,000 rows, one round`;

/** Parses the command line. Throws if an option is invalid. */
export function readOptions(args: readonly string[]): Options {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      rows: text,
      rounds: text,
      cap: text,
      peers: text,
      only: text,
      lockstep: flag,
      smoke: flag,
      memoir: { type: 'string', multiple: true },
    },
  });
  const { lockstep, smoke } = values;
  const builds = (values.memoir ?? []).map(buildOf);
  const peers = listOf(values.peers, PEERS, PEERS);
  return {
    rows: wholeOf('rows', values.rows, smoke ? 1000 : 100_000, 1000),
    rounds: wholeOf('rounds', values.rounds, smoke ? 1 : 9, 1),
    cap: wholeOf('cap', values.cap, 20_000, 100),
    peers: [...peers, ...builds.map(({ name }) => name)],
    only: listOf(values.only, [], WORKLOADS),
    builds,
    lockstep,
    smoke,
  };
}

/** Parses a whole number, with a default and a minimum. */
export function wholeOf(name: string, given: string | undefined, otherwise: number, least: number): number {
  const value = given === undefined ? otherwise : Number(given);
  if (!Number.isInteger(value) || value < least) throw new Error(`--${name} must be a whole number from ${least}`);
  return value;
}

/** Parses a list of names, with a default. Throws if one is unknown. */
export function listOf(
  given: string | undefined,
  otherwise: readonly string[],
  known: readonly string[],
): readonly string[] {
  const list = given === undefined ? otherwise : given.split(',');
  const strange = list.find((name) => !known.includes(name));
  if (strange !== undefined) throw new Error(`unknown name ${strange}: use one of ${known.join(', ')}`);
  return list;
}

function buildOf(given: string, i: number): Build {
  const [, name = String(i + 1), entry = ''] = /^(?:([\w.-]+)=)?(.*)$/.exec(given)!;
  return { name: `memoir@${name}`, entry };
}

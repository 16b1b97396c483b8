import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { checkOptions, MemoirError, show } from '../../core/facade.js';

/** Certificates for mutual TLS: the contents of PEM files. */
export interface RaftTls {
  /** The cluster's certificate authority. Anyone with one of its certificates can write to the log. */
  readonly ca: string | Uint8Array;
  /** This node's certificate. It must name the host of `advertise`, and be valid for both servers and clients. */
  readonly cert: string | Uint8Array;
  readonly key: string | Uint8Array;
}

/** Options of `hashicorpRaft`. Addresses are `host:port`. */
export interface RaftOptions {
  /** The name of this node, unique in its cluster. */
  readonly id: string;
  /** The folder of Raft's log and snapshots. */
  readonly dir: string;
  /** Where this node listens. Default: `127.0.0.1:7400`. */
  readonly address?: string;
  /** Where the other nodes reach this one. Only a sole member can change it later. Default: `address`. */
  readonly advertise?: string;
  /**
   * Founds a cluster if `dir` is empty, once every other node of `bootstrap` and `join` has answered that it has none.
   * Pass the addresses of all first members by id, or `true` for this node alone. Default: false.
   *
   * A node whose `bootstrap` and `join` name no other node would found a second cluster if it lost `dir`. So it admits
   * no other member, and refuses to start if it has one. To add members, restart it with their addresses in `join`.
   */
  readonly bootstrap?: boolean | Readonly<Record<string, string>>;
  /** Addresses of members, through which a node with an empty `dir` joins. May include its own. Default: none. */
  readonly join?: readonly string[];
  /**
   * Certificates for mutual TLS between the nodes. Default: none.
   *
   * The warning `CertificateExpiring` comes daily once a certificate, or its authority, has less than 30 days and a
   * quarter of its lifetime left. Renew it without a restart: `await node.consensus.renewTls({ ca, cert, key })`. To
   * change the authority, first give every node a `ca` that contains both.
   */
  readonly tls?: RaftTls;
  /**
   * Allows an `address` beyond loopback without `tls`. Anyone who can connect can then write to the log.
   * Default: false.
   */
  readonly insecure?: boolean;
  /**
   * The path of raftd. Default: a local build, or else the prebuilt one. `npx --no-install memoir-raftd build` makes
   * the first. The second is from the other tarball of memoir's release, and only it is checked against a hash.
   *
   * If you bundle your program, copy your system's file from `node_modules/memoir-raftd`, and pass its path as
   * `binary`. To build into a file, pass `--out FILE`, and for another system also `--target linux/arm64`.
   */
  readonly binary?: string;
  /**
   * Entries between snapshots. A snapshot is also taken once they have 64 MiB, and at least the size of the last one.
   * Default: 8,192 to 65,536, by the size of the last snapshot.
   */
  readonly snapshotEvery?: number;
  /** Entries that stay in the log after a snapshot, for followers that lag, up to about 64 MiB. Default: 10,240. */
  readonly entriesKept?: number;
  /**
   * How long a leader can be silent before an election, in ms. If the process or the disk of a leader hangs for five
   * times as long, and at least 5 s, it steps down. If the process ends, raftd hands over and ends within twice this
   * time. Connections to a peer that is silent for this time, and at least 1 s, are opened again. Default: 1,000.
   */
  readonly electionMs?: number;
  /** The timeout of requests to the leader, and of stalled requests of Raft itself, in ms. Default: 30,000. */
  readonly requestMs?: number;
  /** Gets the lines that raftd logs. Default: writes them to stderr. */
  readonly onLog?: (line: string) => void;
}

const NUMBERS = { snapshotEvery: 8192, entriesKept: 10_240, electionMs: 1000, requestMs: 30_000 } as const;
/** The most entries between snapshots by default. A start applies them again. */
const SNAPSHOT_EVERY_MAX = 65_536;
const MILLISECONDS_MIN = 10;
const NUMBER_MAX = 2 ** 31 - 1;
const NAMES = ['id', 'dir', 'address', 'advertise', 'bootstrap', 'join', 'tls', 'insecure', 'binary', 'onLog'];
const LOOPBACK = /^(127(\.\d+){3}|\[::1\]|localhost):/;
const WILDCARD = /^(0\.0\.0\.0|\[::\]):/;

/** Checks the options, and returns them as the JSON that raftd starts with. */
export function raftdOptionsOf(options: RaftOptions): string {
  checkOptions('hashicorpRaft', options, [...NAMES, ...Object.keys(NUMBERS)]);
  const { id, dir, address = '127.0.0.1:7400', advertise = address, join = [], tls, insecure = false } = options;
  const { binary, onLog } = options;
  check(isText(id), 'id', 'a name', id);
  check(isText(dir), 'dir', 'the path of a folder', dir);
  check(binary === undefined || isText(binary), 'binary', 'the path of raftd', binary);
  check(onLog === undefined || typeof onLog === 'function', 'onLog', 'a function', onLog);
  check(typeof insecure === 'boolean', 'insecure', 'a boolean', insecure);
  check(isAddress(address), 'address', 'host:port', address);
  check(isAdvertisable(advertise), 'advertise', 'a host:port that others can reach', advertise);
  check(Array.isArray(join) && join.every(isAddress), 'join', 'an array of host:port', join);
  if (tls === undefined && !insecure && !LOOPBACK.test(address)) {
    const message = `hashicorpRaft: anyone could write to the log through ${address}: set tls, or insecure: true`;
    throw new MemoirError('OptionInvalid', message, { path: 'tls' });
  }
  const bootstrap = foundersOf(options, advertise);
  const pems = tls === undefined ? undefined : pemsOf(tls);
  return JSON.stringify({ id, dir, address, advertise, bootstrap, join, tls: pems, ...numbersOf(options) });
}

function foundersOf({ id, dir, bootstrap = false }: RaftOptions, advertise: string): Readonly<Record<string, string>> {
  if (typeof bootstrap === 'boolean') return bootstrap ? { [id]: advertise } : {};
  const founders = { ...bootstrap };
  const addresses = Object.values(founders);
  // A recovered node may have moved from its address in `bootstrap`, which raftd ignores once the folder has state.
  const hasSelf = founders[id] === advertise || (id in founders && existsSync(resolve(dir, 'raft.db')));
  const isValid = hasSelf && addresses.every(isAddress);
  const expected = `true, or distinct addresses by id, with ${advertise} for ${show(id)}`;
  check(isValid && new Set(addresses).size === addresses.length, 'bootstrap', expected, bootstrap);
  return founders;
}

export function pemsOf(tls: RaftTls): Record<string, string> {
  const names = ['ca', 'cert', 'key'] as const;
  // The values are validated here, because the messages of `check` and `checkOptions` could print a private key.
  const pems = names.map((name) => {
    const value = (tls as Partial<RaftTls> | null)?.[name];
    const text = value instanceof Uint8Array ? Buffer.from(value).toString() : value;
    if (isText(text) && text.includes('-----BEGIN')) return [name, text] as const;
    const path = `tls.${name}`;
    throw new MemoirError('OptionInvalid', `hashicorpRaft: ${path} must be the contents of a PEM file`, { path });
  });
  checkOptions('tls', tls, names);
  return Object.fromEntries(pems);
}

function numbersOf(options: RaftOptions): Record<string, number> {
  const numbers = Object.entries(NUMBERS).map(([name, standard]) => {
    const value = options[name as keyof typeof NUMBERS] ?? standard;
    const least = name.endsWith('Ms') ? MILLISECONDS_MIN : 1;
    const isValid = Number.isInteger(value) && value >= least && value <= NUMBER_MAX;
    check(isValid, name, `an integer from ${least} to ${NUMBER_MAX}`, value);
    return [name, value] as const;
  });
  return { ...Object.fromEntries(numbers), snapshotEveryMax: options.snapshotEvery ?? SNAPSHOT_EVERY_MAX };
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

export function isAdvertisable(address: string): boolean {
  return isAddress(address) && !WILDCARD.test(address);
}

function isAddress(value: unknown): boolean {
  const port = isText(value) ? Number(/^(?:[\w.-]+|\[[\da-f:.]+\]):(\d+)$/i.exec(value)?.[1]) : 0;
  return port > 0 && port < 65_536;
}

function check(isValid: boolean, path: string, expected: string, value: unknown): void {
  if (isValid) return;
  throw new MemoirError('OptionInvalid', `hashicorpRaft: ${path} must be ${expected}, got ${show(value)}`, { path });
}

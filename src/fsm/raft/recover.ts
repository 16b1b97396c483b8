import { MemoirError, show } from '../../core/facade.js';
import { Kind } from './frames.js';
import { Link } from './link.js';
import { isAdvertisable } from './raft-options.js';
import { spawnRaftd } from './raftd-process.js';

export interface RecoverRaftOptions {
  /** The Raft folder of a stopped node. */
  readonly dir: string;
  /** Where other nodes will reach this one. Default: its last address. */
  readonly advertise?: string | undefined;
  /** The path of raftd, with the same default as in `hashicorpRaft`. */
  readonly binary?: string | undefined;
  /** A command to append after all entries, in a new term. */
  readonly entry?: Uint8Array | undefined;
}

export interface RaftRecovery {
  readonly id: string;
  readonly address: string;
  readonly clusterId: string;
  /** The index of the last appended entry, which is `entry` if there is one. */
  readonly lastIndex: number;
  /** The ids of the other former members. */
  readonly removed: string[];
}

/**
 * Makes a stopped node the only voter of a new cluster. Its next start commits all entries that it has. Repeat an
 * interrupted call: each one generates a new cluster id, and appends its own `entry`.
 *
 * The other nodes then join with empty folders, and with either `join` or a `bootstrap` that lists the recovered node.
 * The indexes of the new cluster jump by 2³², so that fencing tokens still grow.
 *
 * @throws (rejects) `LogLocked` if the node is running; `OptionInvalid` if the folder has no state of a member
 */
export async function recoverRaft({ dir, advertise, binary, entry }: RecoverRaftOptions): Promise<RaftRecovery> {
  if (advertise !== undefined && !isAdvertisable(advertise)) {
    const message = `advertise must be a host:port that others can reach, got ${show(advertise)}`;
    throw new MemoirError('OptionInvalid', message, { path: 'advertise' });
  }
  const request = JSON.stringify({ dir, advertise, entry: entry && Buffer.from(entry).toString('base64') });
  const log: string[] = [];
  const { child, ended } = await spawnRaftd(binary, (line) => log.push(line));
  const link = new Link(child.stdout, child.stdin, () => Promise.resolve());
  try {
    return JSON.parse((await link.ask(Kind.recover, Buffer.from(request))).toString()) as RaftRecovery;
  } catch (error) {
    if (link.isOpen) throw error;
    const message = `raftd has ended (${await ended}): repeat the recovery`;
    throw new MemoirError('OutcomeUnknown', message, { cause: new Error(log.join('\n')) });
  } finally {
    link.close();
    await ended;
  }
}

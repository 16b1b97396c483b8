import { json, MemoirError, sha256, show, toHex, type ByteCodec } from '../../../core/facade.js';
import type { ActiveRelease, Digests } from '../../../store/facade.js';
import { buildFsm } from '../../create-fsm.js';
import type { AnyFsmOptions } from '../../fsm-options.js';
import { RELEASE, type Hosting } from '../../plan-machine.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import { toJson } from '../envelope.js';
import type { GivenRelease } from '../node-internals.js';
import { subscriptionDigests, subscriptionTables } from '../subscriptions/position-rows.js';
import { checksumDigest, validateChecksum } from './checksums.js';
import { recordDigests } from './record-digests.js';

/** A release whose definitions have been validated. */
export interface NodeRelease extends GivenRelease {
  readonly options: AnyFsmOptions;
  /** The names of the subscriptions that belong to the cluster. */
  readonly subscriptions: readonly string[];
  readonly digests: Digests;
  /** One hash over `digests` and `skipBackfill`, by which members compare their definitions. */
  readonly digest: string;
  readonly checksum: string | undefined;
  /** True if the release has an option that version 0.7 refuses, so that every node with it has `WRITE_SET_RULES`. */
  readonly needsRules: boolean;
  /** An empty machine, which encodes the commands of the release whether it is active or not. */
  readonly encoder: ReplicatedFsm;
}

const NUMBER_MAX = 2 ** 32 - 1;

/** The releases that a program has given to its node. */
export class Releases {
  readonly newest: NodeRelease;
  readonly previous: NodeRelease | undefined;
  /** Oldest first. */
  readonly all: readonly NodeRelease[];

  /** @throws `DefinitionInvalid` */
  constructor(newest: ReleaseOptions, previous: ReleaseOptions | undefined, hosting: Hosting) {
    this.newest = checkRelease(newest, hosting);
    this.previous = previous && checkRelease(previous, hosting);
    this.all = this.previous === undefined ? [this.newest] : [this.previous, this.newest];
    if (this.previous === undefined || this.previous.number < this.newest.number) return;
    const message = `release must be higher than that of previous, ${this.previous.number}, got ${this.newest.number}`;
    throw new MemoirError('DefinitionInvalid', message, { path: 'release' });
  }

  get environment(): string | undefined {
    return (this.newest.options as { readonly environment?: string }).environment;
  }

  /** The checksums by release number; undefined if no release has one. */
  get checksums(): Readonly<Record<number, string>> | undefined {
    const given = this.all.flatMap(({ number, checksum }) =>
      checksum === undefined ? [] : [[number, checksum] as const],
    );
    return given.length === 0 ? undefined : Object.fromEntries(given);
  }

  /** The codecs with which snapshots may have been written. */
  get codecs(): readonly ByteCodec[] {
    return [json, ...this.all.flatMap(({ options }) => options.codec ?? [])];
  }

  /**
   * The definitions for a state, or for the activation of a release.
   *
   * @param source where the release was found, such as "the folder"; it starts the error message
   * @throws `SchemaIncompatible` if the program lacks the release, or has other definitions under its number
   */
  find({ number, digests, checksum }: Omit<ActiveRelease, 'since'>, source: string): NodeRelease {
    const [oldest] = this.all as [NodeRelease];
    if (number === 0) return oldest;
    const release = this.all.find((one) => one.number === number);
    if (release === undefined) {
      const own = this.all.map((one) => one.number).join(' and ');
      const advice = number > oldest.number ? 'Deploy a program with that release' : 'Pass that release as `previous`';
      throw differs(`${source} has release ${number}, and this program has only ${own}. ${advice}`, []);
    }
    const reasons = differences(digests, release.digests);
    if (checksum !== undefined && release.checksum !== undefined && checksum !== checksumDigest(release.checksum))
      reasons.push('the checksum has changed');
    if (reasons.length === 0) return release;
    const advice = `Pass the unchanged definitions as \`previous\`, and the changed ones as release ${number + 1}`;
    throw differs(
      `${source} has another release ${number} than this program: ${reasons.join(', ')}. ${advice}`,
      reasons,
    );
  }
}

export type ReleaseOptions = AnyFsmOptions & {
  readonly release?: number;
  readonly checksum?: string;
  readonly subscriptions?: readonly string[];
};

function checkRelease(
  { release: number = 1, checksum, subscriptions = [], ...rest }: ReleaseOptions,
  hosting: Hosting,
): NodeRelease {
  if (!Number.isInteger(number) || number < 1 || number > NUMBER_MAX) {
    const message = `release must be a whole number from 1 to ${NUMBER_MAX}, got ${show(number)}`;
    throw new MemoirError('DefinitionInvalid', message, { path: 'release' });
  }
  validateChecksum(checksum);
  const shared = subscriptions.length > 0 && { tables: { ...rest.tables, ...subscriptionTables() } };
  const options = { ...rest, ...shared, [RELEASE]: number };
  const encoder = buildFsm(options, hosting);
  const given = { tables: rest.tables, commands: options.commands as GivenRelease['commands'] };
  const digests = {
    ...encoder.setup.hosted.digests(given),
    ...subscriptionDigests(subscriptions),
    ...recordDigests(options),
  };
  // A member without the same `skipBackfill` would halt at the activation. Afterwards the option can be removed.
  const compared = [...Object.entries(digests).sort(([a], [b]) => (a < b ? -1 : 1)), ...skippedProjections(options)];
  const digest = toHex(sha256(toJson(compared))).slice(0, 16);
  const needsRules = options.rebuild !== undefined || Boolean(options.record);
  return {
    ...given,
    needsRules,
    number,
    options,
    subscriptions: [...subscriptions],
    digests,
    digest,
    checksum,
    encoder,
  };
}

/** Checks the option `skipBackfill`, and sorts it. */
function skippedProjections({ skipBackfill = [], projections = [] }: AnyFsmOptions): readonly string[] {
  const known = projections.map(({ name }) => name);
  if (Array.isArray(skipBackfill) && skipBackfill.every((name: string) => known.includes(name)))
    return known.filter((name) => skipBackfill.includes(name)).sort();
  const message = `skipBackfill must be a list of names of the release's projections, got ${show(skipBackfill)}`;
  throw new MemoirError('DefinitionInvalid', message, { path: 'skipBackfill' });
}

/** Says in words how the definitions of a program differ from the recorded ones. */
export function differences(recorded: Digests, own: Digests): string[] {
  return Object.keys({ ...recorded, ...own })
    .filter((name) => recorded[name] !== own[name])
    .sort()
    .map((name) => {
      const change = !(name in own) ? 'is missing' : name in recorded ? 'has changed' : 'is new';
      return `the ${name.replace('.', ' ')} ${change}`;
    });
}

function differs(message: string, reasons: readonly string[]): MemoirError {
  return new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers', reasons });
}

import { json, MemoirError, sha256, show, type ByteCodec } from '../../../core/facade.js';
import type { CommandRecordingOptions } from '../../../features/commands/command-types.js';
import { hashOf } from '../../../features/commands/plain-hash.js';
import { refuseRecordedSecrets } from '../../../features/commands/recorded-secrets.js';
import {
  type ActiveRelease,
  differences,
  type Digests,
  hasOldRules,
  oldRules,
  RECORD_DIGEST,
  withOldRules,
} from '../../../store/facade.js';
import { buildFsm } from '../../create-fsm.js';
import type { AnyFsmOptions } from '../../fsm-options.js';
import { OLD_RULES, RELEASE, type Hosting, type MachineOptions, skippedProjections } from '../../plan-machine.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import { toJson } from '../envelope.js';
import type { GivenRelease } from '../node-internals.js';
import { subscriptionDigests, subscriptionTables } from '../subscriptions/position-rows.js';
import { checksumDigest, validateChecksum } from './checksums.js';

/** A release whose definitions have been validated. */
export interface NodeRelease extends GivenRelease {
  readonly options: MachineOptions;
  /** The names of the subscriptions that belong to the cluster. */
  readonly subscriptions: readonly string[];
  readonly digests: Digests;
  /** One hash over `digests` and `skipBackfill`, by which members compare their definitions. */
  readonly digest: string;
  readonly checksum: string | undefined;
  /** An empty machine, which encodes the commands of the release whether it is active or not. */
  readonly encoder: ReplicatedFsm;
}

const NUMBER_MAX = 2 ** 32 - 1;

interface Declaration {
  readonly fields: object;
}

/** The releases that a program has given to its node. */
export class Releases {
  readonly newest: NodeRelease;
  readonly previous: NodeRelease | undefined;
  /** Oldest first. */
  readonly all: readonly NodeRelease[];
  readonly #hosting: Hosting;
  readonly #givenSuperseded: ReleaseOptions | undefined;
  #superseded: NodeRelease | undefined;
  /** The releases whose record was found. Their rules then never change. */
  readonly #recorded = new Set<NodeRelease>();

  /** @throws `DefinitionInvalid` */
  constructor({ newest, previous, superseded }: GivenReleases, hosting: Hosting) {
    this.#hosting = hosting;
    this.#givenSuperseded = superseded;
    this.newest = checkRelease(newest, hosting);
    // Earlier releases must stay as they are.
    if (this.newest.options.record) refuseRecordedSecrets(this.newest.commands);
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
    const given = [...this.all.map(({ options }) => options), this.#givenSuperseded];
    return [json, ...given.flatMap((options) => options?.codec ?? [])];
  }

  /** The release with a number. @param record of that release, or of the next one */
  numbered(number: number, record: Digests): NodeRelease | undefined {
    const release = this.all.find((one) => one.number === number);
    const given = this.#givenSuperseded;
    if (release !== undefined || given === undefined) return release;
    if ((given.release ?? 1) !== number || !hasOldRules(record)) return undefined;
    return (this.#superseded ??= checkRelease(given, this.#hosting));
  }

  /** The error for a cluster or a backup that ends with the superseded release, which a node cannot serve. */
  supersededError(active: number | undefined, source = 'the cluster'): MemoirError | undefined {
    if (active === undefined || active !== this.#superseded?.number) return undefined;
    return upgradeNeeded(active, source);
  }

  /**
   * The definitions for a state, or for the activation of a release. The release takes the rules of its first record.
   *
   * @param source where the release was found, such as "the folder"; it starts the error message
   * @throws `SchemaIncompatible` if the program lacks the release, or has other definitions under its number
   */
  find({ number, digests, checksum }: Omit<ActiveRelease, 'since'>, source: string): NodeRelease {
    const [oldest] = this.all as [NodeRelease];
    if (number === 0) return oldest;
    const release = this.numbered(number, digests);
    if (release === undefined) {
      const own = this.all.map((one) => one.number).join(' and ');
      const advice = number > oldest.number ? 'Deploy a program with that release' : 'Pass that release as `previous`';
      throw differs(`${source} has release ${number}, and this program has only ${own}. ${advice}`, []);
    }
    if (release === this.newest && hasOldRules(digests)) throw upgradeNeeded(number, source);
    const reasons = differences(digests, this.asRecorded(release, digests).digests);
    if (checksum !== undefined && release.checksum !== undefined && checksum !== checksumDigest(release.checksum))
      reasons.push('the checksum has changed');
    if (reasons.length === 0) return this.adoptRules(release, digests);
    const advice = `Pass the unchanged definitions as \`previous\`, and the changed ones as release ${number + 1}`;
    throw differs(
      `${source} has another release ${number} than this program: ${reasons.join(', ')}. ${advice}`,
      reasons,
    );
  }

  /** Changes the release itself, since the parts of a node compare releases by identity. */
  adoptRules(release: NodeRelease, record: Digests): NodeRelease {
    this.#recorded.add(Object.assign(release, this.asRecorded(release, record)));
    return release;
  }

  /** A release with the rules in a record, if it can still take those. */
  asRecorded(release: NodeRelease, record: Digests): NodeRelease {
    if (release === this.newest || this.#recorded.has(release) || !hasOldRules(record)) return release;
    const { previous, mode } = release.options;
    const options = {
      ...release.options,
      projectionPast: 'option.projectionPast' in record ? 'recomputed' : 'recorded',
      [OLD_RULES]: oldRules(record, { ...previous, development: mode !== 'production' }),
    } as const;
    const digests = withOldRules(release.digests, record);
    return { ...release, options, digests, digest: digestOf(digests, options) };
  }
}

export interface GivenReleases {
  readonly newest: ReleaseOptions;
  readonly previous: ReleaseOptions | undefined;
  /**
   * The `previous` of `previous`. An upgrade from rules version 0 takes a release of its own, while a folder or
   * a log may still have both releases of the old program. A node only catches up through this one.
   */
  readonly superseded: ReleaseOptions | undefined;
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
  const digest = digestOf(digests, options);
  return { ...given, number, options, subscriptions: [...subscriptions], digests, digest, checksum, encoder };
}

function digestOf(digests: Digests, options: AnyFsmOptions): string {
  // A member without the same `skipBackfill` would halt at the activation. Afterwards the option can be removed.
  const compared = [...Object.entries(digests).sort(([a], [b]) => (a < b ? -1 : 1)), ...skippedProjections(options)];
  return sha256(toJson(compared)).toHex().slice(0, 16);
}

function upgradeNeeded(number: number, source: string): MemoirError {
  const problem = `${source} has release ${number} of memoir 0.12 or earlier, whose entries follow other rules`;
  const raise = `Set \`release: ${number + 1}\`, even if nothing else has changed`;
  return differs(`${problem}. ${raise}, and pass release ${number} as \`previous\``, ['the rules have changed']);
}

function differs(message: string, reasons: readonly string[]): MemoirError {
  return new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers', reasons });
}

/**
 * All nodes must store the same records, so the options that shape them are among the digests of a release. A release
 * that does not record has none of these digests.
 *
 * @param options must have been validated
 */
function recordDigests({ record = false, commands }: AnyFsmOptions): Digests {
  if (record === false) return {};
  const { user = [], personal, bytesMax } = record === true ? {} : record;
  const digests: Record<string, number> = {
    [RECORD_DIGEST]: optionDigest([user, describePersonal(personal), bytesMax]),
  };
  for (const [name, { options }] of Object.entries(commands)) {
    const { omit, personal: declared } = options as CommandRecordingOptions<unknown>;
    if (omit !== undefined || declared !== undefined)
      digests[`recording.${name}`] = optionDigest([omit, describePersonal(declared)]);
  }
  return digests;
}

/** Lists the names of the fields, because `hashOf` ignores one whose replacement is undefined. */
function describePersonal(personal: Declaration | readonly Declaration[] | undefined): unknown {
  return personal && [personal].flat().map((declaration) => [declaration, Object.keys(declaration.fields)]);
}

function optionDigest(description: unknown): number {
  return (hashOf(description) >>> 0) + 1;
}

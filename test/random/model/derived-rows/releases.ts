// What the releases of a shop differ in. This file and the oracle do not import memoir.
import type { TestRandom } from '../../../support/random/test-random.js';

/** The projections that each projection reads. A source comes before its readers. */
export const SOURCES = {
  stock: [],
  levels: ['stock'],
  lowest: ['stock'],
  moves: ['stock'],
  periods: [],
  largest: [],
  revenue: [],
  sizes: ['revenue'],
  peaks: ['revenue'],
  bills: ['revenue'],
} as const;

export type Name = keyof typeof SOURCES;

/** The other projections are built from rows. */
export const FROM_LOG: readonly Name[] = ['stock', 'moves', 'periods', 'peaks'];

/** Only these can be verified without the first batches, since a custom fold of rows may depend on their history. */
export const READY_MADE_FROM_ROWS: readonly Name[] = ['levels', 'lowest', 'largest', 'revenue', 'bills'];

/** A projection, and those that it reads. */
export function withSources(name: Name): readonly Name[] {
  return [name, ...SOURCES[name]];
}

/** The values that each setting of a release can have. */
const CHOICES = {
  /** The most that one event adds to the stock. */
  cap: [99, 5, 7],
  /** The field `label` of `stock`. */
  label: ['absent', 'optional', 'text', 'number'],
  /** `tag` has the alias `label`. */
  labelName: ['label', 'tag'],
  /** `revenue` includes the active accounts, and those with this status. */
  alsoPaying: ['trial', 'due', 'none'],
  /** Whether `revenue` has a second measure. */
  hasMax: [false, true],
  /** The width of a bucket in `sizes`. */
  bucket: [2, 3],
  /** What `bills` adds for an account that is due. */
  fee: [0, 1],
  /** The length of a window in `periods`. */
  every: [100, 70],
  /** The number of rows in `lowest`, and of each plan in `largest`. */
  ranks: [2, 3],
  /** The optional field `note` of `accounts`, which `bills` copies. */
  hasNote: [false, true],
  /** `remark` has the alias `note`. */
  noteName: ['note', 'remark'],
  /** The required field `seats` of `accounts`, which has a default. */
  hasSeats: [false, true],
} as const;

type Setting = keyof typeof CHOICES;
type Settings = { readonly [S in Setting]: (typeof CHOICES)[S][number] };
const SETTINGS = Object.keys(CHOICES) as readonly Setting[];

/** The projection whose `version` the manual asks to raise with a setting. memoir must notice the other settings. */
const NEEDS_VERSION: Partial<Record<Setting, Name>> = {
  cap: 'stock',
  label: 'stock',
  alsoPaying: 'revenue',
  bucket: 'sizes',
  fee: 'bills',
  hasNote: 'bills',
};

/** The settings that memoir records for a projection: the options of a ready-made fold, and a source's defaults. */
const RECORDED: Partial<Record<Name, readonly Setting[]>> = {
  lowest: ['ranks'],
  periods: ['every'],
  largest: ['ranks', 'hasSeats'],
  revenue: ['hasMax', 'hasSeats'],
};

export interface Release extends Settings {
  readonly deployed: readonly Name[];
  /** 1 by default. */
  readonly versions: Readonly<Partial<Record<Name, number>>>;
  /** The projections that this release or an earlier one has changed without a new version. */
  readonly forgotten: readonly Name[];
}

export function hasRequiredLabel({ label }: Release): boolean {
  return label === 'text' || label === 'number';
}

/** True if two releases deploy a projection with the same version and recorded settings. */
export function isSameProjection(name: Name, a: Release, b: Release): boolean {
  const identityIn = (release: Release) =>
    [release.deployed.includes(name), release.versions[name], RECORDED[name]?.map((one) => release[one])].join();
  return identityIn(a) === identityIn(b);
}

/** A life has the projections of one input, which keeps it cheap. A setting that is listed twice changes more often. */
export const INPUTS = {
  events: {
    names: ['stock', 'levels', 'lowest', 'moves', 'periods'],
    settings: ['label', 'label', 'label', 'labelName', 'labelName', 'cap', 'every', 'ranks'],
    constants: ['cap'],
  },
  accounts: {
    names: ['largest', 'revenue', 'sizes', 'peaks', 'bills'],
    settings: [
      'hasNote',
      'hasNote',
      'noteName',
      'noteName',
      'hasSeats',
      'hasMax',
      'alsoPaying',
      'bucket',
      'fee',
      'ranks',
    ],
    constants: ['alsoPaying', 'bucket', 'fee'],
  },
} as const;

export type Input = keyof typeof INPUTS;

/** How a team changes its program. */
export interface Habits {
  readonly names: readonly Name[];
  readonly settings: readonly Setting[];
  /** The probability that a change lacks its new version. */
  readonly forgets: number;
  /** Whether releases also add and remove projections, and raise versions without a change. */
  readonly rebuildsFreely: boolean;
}

export function firstRelease(random: TestRandom, habits: Habits): Release {
  const settings = Object.fromEntries(SETTINGS.map((setting) => [setting, random.pick<unknown>(CHOICES[setting])]));
  const deployed = habits.rebuildsFreely ? drawDeployed(random, habits) : habits.names;
  const fields = { label: 'absent', labelName: 'label', hasNote: true, noteName: 'note' } as const;
  return { ...(settings as Settings), ...fields, deployed, versions: {}, forgotten: [] };
}

/** @param version one that no release has used */
export function nextRelease(random: TestRandom, habits: Habits, last: Release, version: number): Release {
  let next = last;
  const raise = (name: Name): Release => ({ ...next, versions: { ...next.versions, [name]: version } });
  for (let left = 1 + random.below(2); left > 0; left--) {
    const setting = random.pick(habits.settings);
    const others = CHOICES[setting].filter((value) => value !== last[setting]);
    next = { ...next, [setting]: random.pick<unknown>(others) };
    const name = NEEDS_VERSION[setting];
    if (name === undefined) continue;
    next = random.bool(habits.forgets) ? { ...next, forgotten: [...next.forgotten, name] } : raise(name);
  }
  if (!habits.rebuildsFreely) return next;
  if (random.bool(0.2)) next = raise(random.pick(habits.names));
  return random.bool(0.25) ? { ...next, deployed: drawDeployed(random, habits) } : next;
}

function drawDeployed(random: TestRandom, { names }: Habits): readonly Name[] {
  const missing = names.filter(() => random.bool(0.15));
  return names.filter((name) => !withSources(name).some((one) => missing.includes(one)));
}

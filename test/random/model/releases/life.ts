// Draws a life of releases. Its steps say only what kind of thing happens; their numbers decide the rest.
import { TestRandom } from '../../../support/random/test-random.js';
import { changes } from './changes.js';
import { LEVELS } from './draft.js';
import type { Setup } from './site.js';

export interface Life {
  readonly seed: number;
  readonly setup: Setup;
  readonly steps: readonly (readonly [number: number, name: string])[];
}

const RELEASES = 6;

const MOVES = {
  'write a row': 10,
  'emit an event': 5,
  decide: 2,
  'save a snapshot': 3,
  'go back': 3,
  'go forward': 2,
  'stop one of two': 1,
  erase: 2,
  'open a tab': 2,
};

export type Move = keyof typeof MOVES | 'redefine an empty table' | 'patch after a rollback';

const EMPTY_TABLE = ['add a table', 'deploy', 'emit an event', 'redefine an empty table'];
const PATCH = [
  'add an enum value',
  'widen an integer',
  'add a field',
  'deploy',
  'write a row',
  'patch after a rollback',
];

/** A release writes, an older one takes over and writes too, and the newer one returns. */
const ROLLBACK: readonly Move[] = [
  'stop one of two',
  'write a row',
  'emit an event',
  'go back',
  'emit an event',
  'stop one of two',
  'write a row',
  'decide',
  'emit an event',
  'save a snapshot',
  'go forward',
];

/** Changes that build on an earlier one. Without this, they would seldom find anything to change. */
function sequelsOf(change: string): string[] {
  const level = change.replace(/^\w+ /, '');
  if (change.startsWith('add or merge')) return [change];
  if (change.startsWith('remove')) return [`restore ${level}`, `drop ${level}`];
  if (change.startsWith('drop')) return [`reuse the name of ${level}`, 'empty the drop list'];
  if (change.startsWith('rename')) return ['remove aliases', 'migrate a table', 'migrate an event type', change];
  return ['remove a default', 'set a default', 'migrate a table', 'migrate an event type'];
}

/** Each life has one of these in two of its releases, so that a few lives cover the rarest changes. */
const PAIRS = LEVELS.flatMap((level) => [
  [`remove ${level}`, `restore ${level}`],
  [`drop ${level}`, `reuse the name of ${level}`],
]);

export function drawLife(seed: number, { isOfSet = false } = {}): Life {
  const random = new TestRandom(seed);
  const setup: Setup = {
    log: random.pick(['folder', 'one writer', 'many writers']),
    usesJson: random.bool(0.3),
    streamsAsState: random.bool(0.4),
    keepsLittle: random.bool(0.4),
    mirror: random.pick(['none', 'none', 'keys', 'rows']),
  };
  const moves = Object.entries(MOVES).flatMap(([name, weight]) => Array<string>(weight).fill(name));
  const openers = Object.keys(changes).filter((name) => !/^(restore|reuse|empty)/.test(name));
  const names = ['write a row', 'write a row', 'write a row', 'emit an event', 'emit an event'];
  const sequels: string[] = [];
  const pairStart = random.below(RELEASES - 1);
  for (let release = 0; release < RELEASES; release++) {
    const drawChange = () => random.pick(sequels.length > 0 && random.bool(0.45) ? sequels : openers);
    const drawn = Array.from({ length: random.between(1, 4) }, drawChange);
    const ofPair = PAIRS[seed % PAIRS.length]![release - pairStart];
    if (ofPair !== undefined) drawn.unshift(ofPair);
    sequels.push(...drawn.flatMap(sequelsOf).filter((name) => name in changes));
    names.push(...drawn, 'deploy');
    if (random.bool(0.4)) names.push(...ROLLBACK.filter(() => random.bool(0.85)));
    names.push(...Array.from({ length: random.below(9) }, () => random.pick(moves)));
  }
  names.push('go forward');
  if (!isOfSet) {
    names.push(...(setup.log === 'folder' && random.bool(0.6) ? EMPTY_TABLE : PATCH));
    names.push(...Array.from({ length: 4 }, () => random.pick(moves)));
  }
  return { seed, setup, steps: names.map((name, i) => [i + 1, name]) };
}

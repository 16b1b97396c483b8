// Draws the life of a set of stores: the releases of an ordinary life, with other moves in between.
import { TestRandom } from '../../../../support/random/test-random.js';
import { changes } from '../changes.js';
import { drawLife, type Life } from '../life.js';

const MOVES = { 'use a tenant': 5, 'add a tenant': 2, 'run a reader': 2, 'run a script': 1, 'save a snapshot': 2 };

export type SetMove =
  | keyof typeof MOVES
  | 'deploy'
  | 'deploy a bad release'
  | 'go back'
  | 'go forward'
  | 'use all tenants';

export function drawSetLife(seed: number): Life {
  const { setup, steps } = drawLife(seed, { isOfSet: true });
  const random = new TestRandom(seed + 1);
  const savesSnapshots = random.bool(0.5);
  const hasUpgrades = random.bool(0.5);
  const moves = Object.entries(MOVES)
    .filter(([name]) => savesSnapshots || name !== 'save a snapshot')
    .flatMap(([name, weight]) => Array<string>(weight).fill(name));
  const percents = {
    'add an upgrade': hasUpgrades ? 45 : 0,
    'remove an upgrade': 15,
    'handle an event type': 25,
  };
  const drawCodeChanges = () => Object.entries(percents).flatMap(([name, p]) => (random.bool(p / 100) ? name : []));
  const drawn = steps.flatMap(([, name]) => {
    if (name === 'deploy') return [...drawCodeChanges(), name];
    if (name in changes || name === 'go back' || name === 'go forward') return name;
    return random.bool(0.3) ? random.pick(moves) : [];
  });
  const ending = ['use all tenants', 'deploy a bad release', 'go back', 'use all tenants', 'deploy a bad release'];
  const names = ['add a tenant', 'add a tenant', ...drawn, ...ending];
  return {
    seed,
    setup: { ...setup, log: 'folder', streamsAsState: false, mirror: 'none' },
    steps: names.map((name, i) => [i + 1, name]),
  };
}

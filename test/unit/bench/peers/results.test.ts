import { describe, expect, it } from 'vitest';

import { Results, type Sample } from '../../../../bench/peers/results.js';

const sample = (peer: string, round: number, figures: Partial<Sample> = {}): Sample => ({
  peer,
  round,
  rows: 10,
  ns: {},
  checks: {},
  bytes: {},
  ...figures,
});

describe('the results of the peers benchmark', () => {
  it('report each peer and workload whose checksum differs from that of go-memdb', () => {
    const samples = [
      sample('better-sqlite3', 1, { checks: { W6: 4, W7: 1 } }),
      sample('memoir', 1, { checks: { W6: 5, W7: 1 } }),
      sample('go-memdb', 1, { checks: { W6: 5 } }),
      sample('memoir', 2, { checks: { W6: 5, W7: 2 } }),
    ];
    expect(new Results(10, samples).mismatches()).toEqual([
      { peer: 'better-sqlite3', workload: 'W6', rows: 10, round: 1, got: 4, expected: 5, of: 'go-memdb' },
      { peer: 'memoir', workload: 'W7', rows: 10, round: 2, got: 2, expected: 1, of: 'better-sqlite3' },
    ]);
  });

  it('compare the samples of the same round, whatever their order', () => {
    const samples = [
      sample('go-memdb', 2, { ns: { W1: 40 } }),
      sample('memoir', 1, { ns: { W1: 1 } }),
      sample('memoir', 2, { ns: { W1: 10 } }),
      sample('go-memdb', 1, { ns: { W1: 4 } }),
      { ...sample('memoir', 3, { ns: { W1: 1000 } }), rows: 20 },
    ];
    const results = new Results(10, samples);
    expect(results.ratio('memoir', 'go-memdb', ({ ns }) => ns['W1'])).toEqual({ ratio: 4, low: 4, high: 4 });
    expect(results.median('memoir', ({ ns }) => ns['W1'])).toBe(5.5);
    expect(results.median('memoir', ({ ns }) => ns['W2'])).toBeUndefined();
    expect(results.ratio('memoir', 'go-memdb', ({ ns }) => ns['W2'])).toBeUndefined();
  });
});

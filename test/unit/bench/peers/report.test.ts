import { describe, expect, it } from 'vitest';

import { report } from '../../../../bench/peers/report.js';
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

describe('the report of the peers benchmark', () => {
  it.each([
    [9, 'met'],
    [8, 'too few rounds'],
  ])('says whether a goal is met only after enough rounds: %i rounds, %s', (rounds, verdict) => {
    const samples = Array.from({ length: rounds }, (_, i) => i + 1).flatMap((round) => [
      sample('memoir', round, { ns: { W1: 1 } }),
      sample('go-memdb', round, { ns: { W1: 10 } }),
    ]);
    const lines = report(new Results(10, samples)).split('\n');
    expect(lines.find((line) => line.includes('| W1') && line.includes('| 6 '))).toContain(verdict);
  });
});

import { describe, expect, it } from 'vitest';

import { SMOKE } from '../../../../bench/restart/cases.js';
import { checkAnswers } from '../../../../bench/restart/group.js';

const result = (peer: string, checksum: number) => ({
  order: { part: 'killed', heap: 1, peer, ...SMOKE },
  ms: 1,
  answer: ['a', checksum],
});

describe('the restart benchmark', () => {
  it('fails unless a peer gives the answer of SQLite', () => {
    expect(() => checkAnswers([result('memoir', 7), result('better-sqlite3', 7)])).not.toThrow();
    expect(() => checkAnswers([result('memoir', 6), result('better-sqlite3', 7)])).toThrow(
      'killed: memoir answers a,6, but SQLite answers a,7',
    );
  });
});

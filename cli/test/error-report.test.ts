import { MemoirError } from 'memoir';
import { expect, it } from 'vitest';

import { failureOf } from '../src/error-report.js';

it('replaces the advice of an error that has a summary, whatever its wording', () => {
  const error = new MemoirError('Damaged', 'a file is damaged; try `repair`', { summary: 'a file is damaged' });
  expect(failureOf(error).message).toMatch(/^a file is damaged\. Run "memoir verify"/);
  expect(Object.keys(error)).not.toContain('summary');
});

it('keeps the whole message of an error without a summary', () => {
  const message = 'streamsAsState: needs event types: pass `events`';
  expect(failureOf(new MemoirError('DefinitionInvalid', message)).message).toBe(message);
});

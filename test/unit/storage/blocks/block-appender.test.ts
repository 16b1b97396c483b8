import { expect, it, onTestFinished, vi } from 'vitest';

import { BlockAppender, type SendBlock } from '../../../../src/storage/blocks/block-appender.js';
import { MemoirError } from '../../../../src/platform/errors.js';
import { platform } from '../../../../src/platform/platform.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

// A conflict would make the writer run transactions again that the log may already have.
it('rejects an append with OutcomeUnknown if its answer is lost and its block is then compacted', async () => {
  const wait = vi.spyOn(platform, 'wait').mockResolvedValue();
  onTestFinished(() => wait.mockRestore());
  const send = vi
    .fn<SendBlock>()
    .mockRejectedValueOnce(new MemoirError('OutcomeUnknown', 'no answer'))
    .mockRejectedValueOnce(new MemoirError('OffsetCompacted', 'block 1 was removed'));
  const appender = new BlockAppender(new BlockMedium().open(), 'writer');
  await expect(appender.append(undefined, {}, send)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  expect(send).toHaveBeenCalledTimes(2);
});

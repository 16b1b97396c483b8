import { expect, it, onTestFinished, vi } from 'vitest';

import { MemoirError } from '../../../../src/entries/index.js';
import { platform } from '../../../../src/platform/platform.js';
import { DeliveryRecorder } from '../../../../src/changes/effects/delivery-recorder.js';

const outcome = { key: 'mails:1:1:x', parked: undefined };

/** A recorder whose first writes fail with the given errors. */
function recorderWith(...failures: readonly MemoirError[]) {
  const wait = vi.spyOn(platform, 'wait').mockImplementation(() => platform.pause());
  onTestFinished(() => wait.mockRestore());
  const errors: unknown[] = [];
  const left = [...failures];
  const commit = async () => {
    const failure = left.shift();
    await Promise.resolve();
    if (failure !== undefined) throw failure;
  };
  const writer = { commit } as never;
  const onError = (error: unknown) => void errors.push(error);
  return { recorder: new DeliveryRecorder({ effect: 'mails', writer, isActive: () => true, onError }), errors };
}

it('an outcome is written again after a restore has aborted it, which is no error', async () => {
  const { recorder, errors } = recorderWith(new MemoirError('Aborted', 'the store was restored'));
  expect([await recorder.record(outcome), errors]).toEqual([true, []]);
});

it('a log that refuses an outcome is reported once', async () => {
  const refused = new MemoirError('LogRefused', 'no');
  const { recorder, errors } = recorderWith(new MemoirError('Aborted', 'an earlier one failed'), refused, refused);
  expect([await recorder.record(outcome), errors]).toEqual([true, [refused]]);
});

it('an outcome is not recorded once the store is closed', async () => {
  const { recorder, errors } = recorderWith();
  const recorded = recorder.record(outcome);
  recorder.stop();
  expect([await recorded, errors]).toEqual([false, []]);
});

import { expect, it } from 'vitest';

import { SilenceDetector } from '../../../../src/storage/blocks/silence-detector.js';

/** How long the heartbeat must stay the same from now on. */
function msUntilSilent(silence: SilenceDetector, heartbeat = 'first') {
  let ms = 0;
  while (ms < 10_000 && !silence.check('writer', heartbeat)) ms += silence.intervalMs;
  return ms;
}

it('finds a process silent after the takeover time, counted from its last heartbeat', () => {
  const silence = new SilenceDetector(600);
  expect([msUntilSilent(silence), msUntilSilent(silence), msUntilSilent(silence, 'second')]).toEqual([600, 0, 600]);
});

it.each<[number, string, (silence: SilenceDetector) => unknown]>([
  [600, 'a pause of this process', (silence) => silence.noteRound(401)],
  [600, 'a failure of the database', (silence) => silence.forget()],
  [600, 'a takeover', (silence) => silence.forget('writer')],
  [0, 'a round that was only slow', (silence) => silence.noteRound(400)],
  [0, 'the takeover of another role', (silence) => silence.forget('mails')],
  [0, 'the heartbeat of another role', (silence) => silence.check('mails', 'second')],
])('waits another %i ms after %s', (ms, _, act) => {
  const silence = new SilenceDetector(600);
  msUntilSilent(silence);
  act(silence);
  expect(msUntilSilent(silence)).toBe(ms);
});

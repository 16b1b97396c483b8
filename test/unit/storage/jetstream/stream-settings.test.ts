/** Settings that the NATS of Debian does not have. The others are tested with a server. */
import { PersistMode } from '@nats-io/jetstream';
import { expect, it } from 'vitest';

import { SAFE_SETTINGS, unsafeSettingsError } from '../../../../src/storage/jetstream/stream-settings.js';

const wanted = { ...SAFE_SETTINGS, name: 'memoir_log_blocks', subjects: ['memoir.log.blocks'] };

it.each([
  { allow_msg_ttl: true },
  { persist_mode: PersistMode.Async },
  { first_seq: 1_000 },
  { subject_transform: { src: '>', dest: 'other.>' } },
])('refuses %o by name', (setting) => {
  const { reasons } = unsafeSettingsError({ ...wanted, ...setting }, wanted)!;
  expect(reasons).toEqual([expect.stringContaining(Object.keys(setting)[0]!)]);
});

it('accepts the defaults that newer servers add', () => {
  const added = { allow_msg_ttl: false, persist_mode: PersistMode.Default, first_seq: 0, metadata: { a: 'b' } };
  expect(unsafeSettingsError({ ...wanted, ...added, consumer_limits: {} }, wanted)).toBe(undefined);
});

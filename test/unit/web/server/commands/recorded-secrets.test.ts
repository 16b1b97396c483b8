import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { command, servedBank } from '../../../../support/servers/served-bank.js';

async function warningsOf(input: unknown, options: object = {}, record = true, codec: t.Mixed = t.unknown) {
  const { post, errors } = servedBank({
    commands: { act: command(codec, () => {}, { allow: true, ...options }) },
    record,
  });
  await post({ commands: ['1', '2'].map((id) => ({ id, name: 'act', input })) });
  return errors;
}

describe('a recorded input', () => {
  it.each([
    ['password', { password: 'hunter2' }],
    ['users.newPassword', { users: [{ newPassword: 'hunter2' }] }],
    ['a.b.api_key', { a: { b: { api_key: 'hunter2' } } }],
    ['card.number', { card: { number: 'hunter2' } }],
    ['refreshToken', { refreshToken: 'hunter2' }],
    ['pin', { pin: 1234 }],
  ])('with the field %s is reported once, without its value', async (path, input) => {
    const errors = await warningsOf(input);
    const message = expect.stringContaining(`omit: ["${path}"]`) as unknown;
    expect(errors).toMatchObject([{ reason: 'SecretRecorded', path: 'commands.act', message }]);
    expect(String(errors[0])).not.toContain('hunter2');
  });

  it('is not reported for similar names', async () => {
    const input = { hasPassword: true, passwordChangedAt: 1, maxTokens: 5, pageToken: 'a', spin: 1, secretary: 'b' };
    expect(await warningsOf(input)).toEqual([]);
  });

  it('is not reported if the field is listed in `omit` or `recorded`, or if recording is off', async () => {
    const input = { logins: { a: { token: 'x' } } };
    const codec = t.strict({ logins: t.record(t.string, t.strict({ token: t.string })) });
    expect(await warningsOf(input, { omit: ['logins.*.token'] }, true, codec)).toEqual([]);
    expect(await warningsOf(input, { recorded: ['logins.*.token'] })).toEqual([]);
    expect(await warningsOf(input, {}, false)).toEqual([]);
    expect(await warningsOf(input, { recorded: ['token'] })).toHaveLength(1);
  });
});

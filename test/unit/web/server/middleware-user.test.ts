import { describe, expect, it } from 'vitest';

import { servedDesk } from '../../../support/servers/served-desk.js';

const user = { id: 'ada' };

type Find = (source: never) => unknown;

async function streaming(source: unknown, options: object = {}, expires?: number, find: Find = userIn) {
  const authenticate = (_request: unknown, given: never) => ({ user: find(given), expires });
  const { handler, errors } = servedDesk({ authenticate, ...options });
  return { response: await handler(new Request('http://desk.test/changes'), source), errors };
}

function userIn(source: { user: unknown }): unknown {
  return source.user;
}

describe('a stream whose user a middleware has found', () => {
  it.each<[object, Find]>([
    [{ user }, userIn],
    [{ res: { locals: { user } } }, ({ res }: { res: { locals: { user: unknown } } }) => res.locals.user],
    [{ userId: 'ada' }, ({ userId }: { userId: string }) => ({ id: userId })],
  ])('is reported (%#)', async (source, find) => {
    expect((await streaming(source, {}, undefined, find)).errors).toMatchObject([{ reason: 'LogoutUnseen' }]);
  });

  it('is not reported if its login expires, or if reconnectMs is set to Infinity', async () => {
    expect((await streaming({ user }, {}, Date.now() + 60_000)).errors).toEqual([]);
    expect((await streaming({ user }, { reconnectMs: Infinity })).errors).toEqual([]);
  });

  it('ends after reconnectMs', async () => {
    const { response, errors } = await streaming({ user }, { reconnectMs: 2, reauthenticateMs: Infinity });
    expect([await response.text(), errors]).toEqual([expect.stringContaining('LoginExpired'), []]);
  });
});

it('does not warn of a stream if authenticate looks its session up, or its source cannot be observed', async () => {
  const source = { user, cookie: 's1', sessions: new Map([['s1', user]]) };
  const bySource = new WeakMap([[source, user]]);
  const finds: Find[] = [
    () => user,
    ({ sessions, cookie }: typeof source) => sessions.get(cookie),
    (given: typeof source) => bySource.get(given),
  ];
  for (const find of finds) expect((await streaming(source, {}, undefined, find)).errors).toEqual([]);
});

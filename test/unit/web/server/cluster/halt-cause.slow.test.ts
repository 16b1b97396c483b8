import * as t from 'io-ts';
import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode, type ConsensusPlan } from 'memoir/fsm';
import { queryOn } from 'memoir/query';
import { serve, sessionTables } from 'memoir/server';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

const tables = { stamps: table(t.strict({ at: t.number }), { primaryKey: 'at' }), ...sessionTables() };
const commands = {
  stamp: commandOn(tables)(t.null, (tx) => void tx.stamps.insert({ at: tx.at }), { allow: true }),
};
const user = { id: 'ada' };
const message = expect.stringContaining('raftd has died') as string;
const halt = { code: 'LogRefused', message, cause: { message } };

/** A node whose consensus library fails at the first command. */
async function start() {
  const onError = () => undefined;
  let isBroken = false;
  const consensus: ConsensusPlan = {
    async start(listener) {
      const member = await localCluster().member('a').start(listener);
      const propose = member.propose.bind(member);
      member.propose = (...given) => {
        if (!isBroken) return propose(...given);
        queueMicrotask(() => listener.onFailure(new Error('raftd has died')));
        return new Promise(() => undefined);
      };
      return member;
    },
  };
  const node = await openNode({ tables, commands, consensus, onError });
  onTestFinished(() => node.close());
  await node.waitForRelease();
  isBroken = true;
  const handler = serve(node, {
    commands,
    access: { stamps: { read: true } },
    authenticate: () => ({ user }),
    onError,
  });
  return { node, handler };
}

it('tells the callers of a node why it has halted', async () => {
  const { node } = await start();
  await expect(node.run('stamp', null)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  await expect(node.run('stamp', null)).rejects.toMatchObject(halt);
});

it('lets the caller of a node retry an unknown outcome with its id', async () => {
  const { node } = await start();
  const unknown = { code: 'OutcomeUnknown', id: 'a', isRetryable: true };
  await expect(node.run('stamp', null, { id: 'a' })).rejects.toMatchObject(unknown);
});

it.each([undefined, 'a'])('lets an in-process caller retry an unknown outcome only with an id (%s)', async (id) => {
  const { handler } = await start();
  const running = handler.run('stamp', null, { user, ...(id && { id }) });
  await expect(running).rejects.toMatchObject({ code: 'OutcomeUnknown', isRetryable: id !== undefined });
});

it('tells in-process callers of the server handler why the node has halted', async () => {
  const { handler } = await start();
  await expect(handler.run('stamp', null, { user })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  await expect(handler.run('stamp', null, { user })).rejects.toMatchObject(halt);
  await expect(handler.readAs(user, queryOn(tables)('stamps'))).rejects.toMatchObject(halt);
});

it('does not tell clients', async () => {
  const { handler } = await start();
  const body = JSON.stringify({ commands: [{ id: 'c1', name: 'stamp', input: null }] });
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  for (const code of ['OutcomeUnknown', 'NodeHalted']) {
    const text = await (await handler(new Request('http://localhost/commands', init))).text();
    expect(text).toContain(code);
    expect(text).not.toContain('raftd');
  }
});

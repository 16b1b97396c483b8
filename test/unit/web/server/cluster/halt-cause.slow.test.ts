import * as t from 'io-ts';
import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { queryOn } from 'memoir/query';
import { serve, sessionTables } from 'memoir/server';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

const tables = { stamps: table(t.strict({ at: t.number }), { primaryKey: 'at' }), ...sessionTables() };
const commands = {
  stamp: commandOn(tables)(t.null, (tx) => void tx.stamps.insert({ at: Date.now() }), { allow: true }),
};
const user = { id: 'ada' };
const message = expect.stringContaining('Date.now') as string;
const withCause = (code: string) => ({ code, message, cause: { message } });

async function start() {
  const onError = () => undefined;
  const node = await openNode({ tables, commands, consensus: localCluster().member('a'), onError });
  onTestFinished(() => node.close());
  await node.activate();
  await node.read(() => undefined);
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
  await expect(node.run('stamp', null)).rejects.toMatchObject(withCause('OutcomeUnknown'));
  await expect(node.run('stamp', null)).rejects.toMatchObject(withCause('LogRefused'));
});

it('tells in-process callers of the server handler why the node has halted', async () => {
  const { handler } = await start();
  await expect(handler.run('stamp', null, { user })).rejects.toMatchObject(withCause('OutcomeUnknown'));
  await expect(handler.run('stamp', null, { user })).rejects.toMatchObject(withCause('LogRefused'));
  await expect(handler.readAs(user, queryOn(tables)('stamps'))).rejects.toMatchObject(withCause('LogRefused'));
});

it('does not tell clients', async () => {
  const { handler } = await start();
  const body = JSON.stringify({ commands: [{ id: 'c1', name: 'stamp', input: null }] });
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  for (const code of ['OutcomeUnknown', 'NodeHalted']) {
    const text = await (await handler(new Request('http://localhost/commands', init))).text();
    expect(text).toContain(code);
    expect(text).not.toContain('Date.now');
  }
});

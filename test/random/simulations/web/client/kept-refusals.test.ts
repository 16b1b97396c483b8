import { describe, expect, it } from 'vitest';

import type { Tab } from '../../../../support/tabs/tab.js';
import { World } from '../../../../support/tabs/world.js';

const add = (label: string) => ({ name: 'add' as const, input: { label, id: label, listId: 'todo', rank: 1 } });

/** A frozen tab that has stored commands offline. The browser is online again. */
async function withFrozenWriter(labels: readonly string[], keepsRefused = true) {
  const world = new World('stalling', 1);
  const open = async (keeps = keepsRefused) => {
    const tab = await world.open([], keeps);
    await world.loop.advance(10_000);
    return tab;
  };
  const writer = await open();
  world.setOnline(false);
  const outcomes = new Map<string, unknown>();
  for (const label of labels) {
    const accept = () => outcomes.set(label, 'accepted');
    await world.loop.run(() => void writer.run(add(label)).then(accept, (error) => outcomes.set(label, error.code)));
  }
  await world.loop.advance(100);
  while (world.browser.database.dependingOn(writer.page.realm).length > 0) await world.loop.advance(1);
  await writer.page.freeze();
  world.setOnline(true);
  const wake = async () => {
    await writer.page.wake();
    await world.loop.advance(60_000);
  };
  const dismiss = (tab: Tab, label: string) => world.loop.run(() => void tab.dismiss(label));
  const ran = () => world.server.journal.filter(({ isAccepted }) => isAccepted).map(({ label }) => label);
  // These tests make their own commands and checks.
  world.refusals.checkTab = () => {};
  return { world, writer, outcomes, open, wake, dismiss, ran };
}

/** Lets a proxy refuse the requests that have a command. Returns the function that removes the proxy. */
function refuseAsTooLarge({ server }: World, label: string) {
  const answer = server.answer.bind(server);
  server.answer = async (request) =>
    (await request.clone().text()).includes(`"${label}"`) ? new Response('', { status: 413 }) : answer(request);
  return () => void (server.answer = answer);
}

describe('a kept refusal', () => {
  async function withRefusal() {
    const setUp = await withFrozenWriter(['no']);
    setUp.world.server.forbidden.add('no');
    return setUp;
  }

  it('is gone from all tabs if the page dies right after it has dismissed it', async () => {
    const { world, writer, open, dismiss } = await withRefusal();
    writer.page.kill();
    const [dying, other] = [await open(), await open()];
    expect(other.refused).toEqual(['no']);
    world.browser.channels.deaf.add(other.page.realm);
    await dismiss(dying, 'no');
    dying.page.kill();
    expect([(await open()).refused, other.refused]).toEqual([[], []]);
    world.browser.clock.offset += 31 * 86_400_000;
    await open();
    expect([...world.browser.database.stores.get('state')!.keys()]).toEqual(['state']);
  });

  it.each([true, false])('does not return in the tab that made it, which holds its lock: %s', async (holdsLock) => {
    const { world, writer, outcomes, open, wake, dismiss } = await withRefusal();
    if (!holdsLock) world.browser.locks.releaseAll(writer.page.realm);
    const sender = await open();
    await dismiss(sender, 'no');
    const listed: string[] = [];
    world.refusals.checkTab = (tab) => void listed.push(...tab.refused);
    await wake();
    expect([outcomes.get('no'), listed, (await open()).refused]).toEqual(['Forbidden', [], []]);
  });

  it.each(['kept', 'dismissed'])('does not run on a server that has lost its outcome, if it was %s', async (fate) => {
    const { world, writer, open, wake, dismiss } = await withRefusal();
    world.browser.locks.releaseAll(writer.page.realm);
    const sender = await open();
    if (fate === 'dismissed') await dismiss(sender, 'no');
    // Such a server, as after a restore, would run any input that it gets.
    const bodies: string[] = [];
    const answer = world.server.answer.bind(world.server);
    world.server.answer = async (request) => {
      bodies.push(await request.clone().text());
      return answer(request);
    };
    await wake();
    expect(bodies.filter((body) => body.includes('"sequence":1'))).not.toEqual([]);
    expect(bodies.filter((body) => body.includes('"no"'))).toEqual([]);
  });

  it('outlasts tabs without the option, and is not among the queued commands', async () => {
    const { world, writer, open } = await withRefusal();
    writer.page.kill();
    expect((await open(false)).refused).toEqual([]);
    await (await open()).page.close();
    expect(world.browser.database.stores.get('commands')!.size).toBe(0);
    expect((await open()).refused).toEqual(['no']);
  });
});

describe.each([true, false])('a command that another tab gives up (keepRefused: %s)', (keepsRefused) => {
  it('leaves the commands around it their outcomes', async () => {
    const { world, writer, outcomes, open, wake, ran } = await withFrozenWriter(['a', 'large', 'b'], keepsRefused);
    refuseAsTooLarge(world, 'large');
    await open();
    await wake();
    expect([ran(), outcomes.get('a'), outcomes.get('b')]).toEqual([['start', 'a', 'b'], 'accepted', 'accepted']);
    expect(writer.refused).toEqual(keepsRefused ? ['large'] : []);
  });

  it('does not run when its own tab sends it to a server that can read it', async () => {
    const { world, outcomes, open, wake, ran } = await withFrozenWriter(['large'], keepsRefused);
    const removeProxy = refuseAsTooLarge(world, 'large');
    await open();
    const [stored] = world.browser.database.stores.get('commands')!.values() as Iterable<{ refusal: { code: string } }>;
    removeProxy();
    await wake();
    expect([ran(), outcomes.get('large')]).toEqual([['start'], stored!.refusal.code]);
  });

  it('is not refused if it has run already', async () => {
    const { world, outcomes, open, wake } = await withFrozenWriter(['large'], keepsRefused);
    const [stored] = world.browser.database.stores.get('commands')!.values() as Iterable<{ client: string }>;
    const body = JSON.stringify({ client: stored!.client, commands: [{ sequence: 1, ...add('large') }] });
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    await world.loop.run(() => void world.server.answer(new Request('https://board.test/commands', init)));
    await world.loop.advance(1000);
    refuseAsTooLarge(world, 'large');
    const sender = await open();
    await wake();
    expect([sender.refused, outcomes.get('large')]).toEqual([[], 'accepted']);
  });
});

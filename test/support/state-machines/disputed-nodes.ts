import { retry } from 'rxjs';
import { expect } from 'vitest';

import { effects } from '../../../src/entries/index.js';
import { events, namesOf, programWith, REFUSED, until, untilListed } from './diverging-nodes.js';
import type { TestNode } from './nodes.js';

/** A program whose nodes all differ in its first release, and what it delivers. */
export class DisputedProgram {
  /** The names that the effect has got. */
  readonly sent: string[] = [];
  /** The names that the cluster's subscription has got. */
  readonly published: string[] = [];
  /** While true, the effect fails, so its deliveries stay due. */
  isTargetDown = false;

  /** @param setting the name that the node's commands write */
  faulty(setting: string) {
    return this.#release(setting);
  }

  /** With a second release, in which all nodes write `fixed`. */
  fixed(setting: string) {
    return { ...this.#release('fixed'), release: 2, previous: this.#release(setting) };
  }

  #release(setting: string) {
    const Named = ({ data }: { readonly data: { readonly name: string } }): void => {
      if (this.isTargetDown) throw new Error('the target is down');
      this.sent.push(data.name);
    };
    const mails = effects({ name: 'mails', events, retry: { times: 10_000, firstMs: 20, maxMs: 20 }, on: { Named } });
    return { ...programWith(setting), effects: [mails], subscriptions: ['broker'] };
  }

  subscribe(node: TestNode): TestNode {
    const messages = node.store.changes({ name: 'broker', from: 'now', events: ['Named'] as never });
    messages.pipe(retry({ delay: 10 })).subscribe((message) => {
      this.published.push(...message.events.map(({ data }) => (data as { name: string }).name));
      message.ack();
    });
    return node;
  }
}

export async function expectStopped(node: TestNode): Promise<void> {
  const refusal = { ...REFUSED, message: expect.stringContaining('have diverged from each other') };
  const methods = (node.previous as TestNode | undefined) ?? node;
  await expect(methods.run('count', null)).rejects.toMatchObject(refusal);
  await expect(methods.read(() => 0)).rejects.toMatchObject(refusal);
  await expect(methods.watch(() => 0, { since: 0, timeoutMs: 0 })).rejects.toMatchObject(refusal);
}

/**
 * Takes three nodes through a dispute: they stop, get a fix one by one, and are repaired with the second one's state.
 *
 * @param open opens the node with a number from 0 to 2, or opens it again
 */
export async function liveThroughDispute(open: (i: number, options: object) => Promise<TestNode>): Promise<void> {
  const settings = ['one', 'two', 'three'];
  const program = new DisputedProgram();
  const opened = await Promise.all(settings.map((setting, i) => open(i, program.faulty(setting))));
  const nodes = opened.map((node) => program.subscribe(node));
  await nodes[0]!.run('add', { id: 'a', name: 'first' });
  await untilListed(nodes, 'agrees', 'agrees', 'agrees');
  await nodes[0]!.run('tick', null);
  const counts = () => [program.sent.length, program.published.length];
  await until(() => expect(counts()).not.toContain(0));
  await nodes[0]!.run('name', 'b');
  await untilListed(nodes, 'disputed', 'disputed', 'disputed');
  const beforePause = counts();
  for (const node of nodes) await expectStopped(node);
  await until(() => expect(nodes[0]!.effects.due('mails').length).toBeGreaterThan(1));

  for (const [i, setting] of settings.entries()) {
    await nodes[i]!.close();
    const node = (nodes[i] = program.subscribe(await open(i, { ...program.fixed(setting), activation: 'manual' })));
    await expectStopped(node);
    await until(() => expect(node.status()).toMatchObject({ state: 'stale', isCaughtUp: true, agreement: 'disputed' }));
  }
  await nodes[2]!.activate();
  for (const node of nodes) {
    await node.waitForRelease();
    await expectStopped(node);
    await until(() => expect(node.status()).toMatchObject({ release: 2, dispute: { awaited: [] } }));
  }
  expect(counts(), 'nothing is delivered in the dispute').toEqual(beforePause);
  const ticks = nodes[1]!.effects.due('mails').length;

  await nodes[1]!.repair();
  await untilListed(nodes, 'agrees', 'agrees', 'agrees');
  await until(() => expect(Math.min(...counts())).toBeGreaterThanOrEqual(ticks));
  for (const node of nodes) {
    expect(await namesOf(node)).toEqual(['first', 'two']);
    expect(node.status().state).toBe('running');
    expect(node.status()).not.toHaveProperty('isCaughtUp');
  }
  const watched = nodes[2]!.watch((db) => db.jobs.has('c'), { since: nodes[2]!.appliedIndex, timeoutMs: 20_000 });
  await nodes[0]!.run('name', 'c');
  await nodes[0]!.run('announce', null);
  expect((await watched).value).toBe(true);
  for (const names of [program.sent, program.published]) await until(() => expect(names).toContain('fixed'));
}

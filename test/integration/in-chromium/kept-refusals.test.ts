import { expect, it, vi } from 'vitest';

import { servedDesk } from '../../support/servers/synced-desk.js';

/** A desk whose only tab has closed, and has left a kept refusal. */
async function deskWithRefusal() {
  const { clientOf } = servedDesk();
  const storage = crypto.randomUUID();
  const open = (more = {}) => clientOf('ada', { storage, keepRefused: true, ...more });
  const writer = open();
  await expect(writer.run('vote', 'missing')).rejects.toMatchObject({ code: 'RowNotFound' });
  await writer.close();
  /** The inputs that a new page lists. Its command is sent after it has read the storage. */
  const listed = async (more = {}) => {
    const client = open(more);
    await client.run('vote', 't1');
    await client.close();
    return client.status.refused.map(({ input }) => input);
  };
  return { open, listed };
}

it('deletes kept refusals at a logout', async () => {
  const { open, listed } = await deskWithRefusal();
  expect(await listed()).toEqual(['missing']);
  await open().close({ forget: true });
  expect(await listed()).toEqual([]);
});

it.each([
  ['send', ['missing'], []],
  ['discard', [], []],
  ['keep', [], ['missing']],
])('hands kept refusals to `onUnassigned`, which says %s', async (decision, inStore, left) => {
  const { open, listed } = await deskWithRefusal();
  const onUnassigned = vi.fn(() => decision);
  const client = open({ store: 'acme', onUnassigned });
  await expect
    .poll(() => onUnassigned.mock.calls)
    .toMatchObject([[[{ input: 'missing', error: { code: 'RowNotFound' } }]]]);
  await expect.poll(() => client.status.refused.map(({ input }) => input)).toEqual(inStore);
  await expect.poll(() => listed()).toEqual(left);
});

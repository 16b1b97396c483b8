import { PassThrough } from 'node:stream';

import { expect, it, vi } from 'vitest';

import { Bridge } from '../../../../src/fsm/raft/bridge.js';
import { Kind } from '../../../../src/fsm/raft/frames.js';
import { Link } from '../../../../src/fsm/raft/link.js';
import { TextListener } from '../../../support/state-machines/raft-nodes.js';

/** A bridge, and a link in the place of raftd, which removes the entries that a snapshot covers. */
function connect() {
  const [input, output] = [new PassThrough(), new PassThrough()];
  const listener = new TextListener('a');
  const raftd = new Link(output, input, () => Promise.resolve());
  return { listener, raftd, bridge: new Bridge(input, output, listener) };
}

it('refuses a snapshot of a state that lacks entries', async () => {
  const { listener, raftd } = connect();
  vi.spyOn(listener, 'apply').mockRejectedValue(new Error('cannot apply'));
  await raftd.ask(Kind.apply);
  await expect(raftd.ask(Kind.snapshot)).rejects.toThrow('cannot apply');
});

async function* failHalfway(): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(Buffer.from('first half'));
  throw new Error('cannot encode');
}

it('answers with an error, and not with the end of the data, if a snapshot fails halfway', async () => {
  const { listener, raftd } = connect();
  vi.spyOn(listener, 'snapshot').mockResolvedValue({ index: 1, term: 1, persist: failHalfway, release: () => {} });
  const handle = await raftd.ask(Kind.snapshot);
  expect(String(await raftd.ask(Kind.read, handle))).toBe('first half');
  await expect(raftd.ask(Kind.read, handle)).rejects.toThrow('cannot encode');
});

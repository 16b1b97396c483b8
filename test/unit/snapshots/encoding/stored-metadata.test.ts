import { describe, expect, it, vi } from 'vitest';

import { StoredMetadata } from '../../../../src/snapshots/encoding/stored-metadata.js';

const batch = (offset: number, sequence: string) =>
  ({ offset, at: 0, id: undefined, meta: {}, changes: [], events: [], sequences: { [sequence]: offset } }) as const;

function watched(metadata = new StoredMetadata(10)) {
  const start = vi.fn<() => void>();
  metadata.whenStored((sequence) => sequence.startsWith('memoir.feature.'), start);
  return { metadata, start };
}

function withSequence(name: string): StoredMetadata {
  const metadata = new StoredMetadata(10);
  metadata.apply(batch(1, name));
  return metadata;
}

describe('a feature that waits for its sequences', () => {
  it('starts once, with the first batch that has one', () => {
    const { metadata, start } = watched();
    metadata.apply(batch(1, 'memoir.other'));
    expect(start).not.toHaveBeenCalled();
    metadata.apply(batch(2, 'memoir.feature.a'));
    expect(start).toHaveBeenCalledOnce();
    metadata.apply(batch(3, 'memoir.feature.b'));
    expect(start).toHaveBeenCalledOnce();
  });

  it('starts immediately if the state has one', () => {
    expect(watched(withSequence('memoir.feature.a')).start).toHaveBeenCalledOnce();
  });

  it('starts when a state with one is loaded', () => {
    const { metadata, start } = watched();
    metadata.reset({ ...withSequence('memoir.other').capture(), head: 1 });
    expect(start).not.toHaveBeenCalled();
    metadata.reset({ ...withSequence('memoir.feature.a').capture(), head: 1 });
    expect(start).toHaveBeenCalledOnce();
  });
});

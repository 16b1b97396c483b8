// Starts nodes on what clusters of memoir 0.13 and earlier have stored.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { expect, vi } from 'vitest';

import type { ConsensusListener, ConsensusPlan } from '../../../src/entries/fsm.js';
import type {
  StoredClusters,
  StoredFolder,
  StoredLog,
} from '../../compatibility/golden/generators/releases/clusters-1f6edc7.js';
import { decoded, testCluster, type TestNode } from './nodes.js';

export const GOLDEN = join(import.meta.dirname, '../../compatibility/golden');

export const storedClusters = () =>
  JSON.parse(gunzipSync(readFileSync(join(GOLDEN, 'clusters-1f6edc7.json.gz'))).toString()) as StoredClusters;

export function writeFolder(dir: string, files: StoredFolder): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), Buffer.from(text, 'base64'));
  }
}

/** The options of a release, without those that only the old nodes had. */
export function withoutPrevious<R extends object>(release: R): Omit<R, 'previous' | 'checksum'> {
  const { previous: _, checksum: __, ...rest } = release as R & { previous?: unknown; checksum?: unknown };
  return rest;
}

/** A cluster in this process, whose members all have an old log until they take or get a snapshot. */
export function oldCluster({ snapshot, entries }: StoredLog, { members = ['a'], hasFolders = true } = {}) {
  const made = testCluster({ hasFolders });
  // Each election takes a term and an index, so the new entries follow the old ones.
  for (let i = 0; i < (entries.at(-1)?.index ?? 0); i++) made.cluster.elect(undefined);
  for (const id of members) made.cluster.member(id);
  const planOf = (id: string): ConsensusPlan => ({
    async start(listener) {
      let delivered: Promise<void> | undefined;
      async function deliver(): Promise<void> {
        if (snapshot !== undefined) await listener.restore(Buffer.from(snapshot, 'base64'));
        await listener.apply(decoded(entries));
      }
      const apply: ConsensusListener['apply'] = (given) => (delivered ??= deliver()).then(() => listener.apply(given));
      const restore: ConsensusListener['restore'] = (source) => (delivered = listener.restore(source));
      const consensus = await made.cluster.member(id).start({ ...listener, apply, restore });
      await (delivered ??= deliver());
      return consensus;
    },
  });
  return { ...made, planOf, open: (id: string, options: object) => made.open(id, options, planOf(id)) };
}

export const until = <A>(check: () => A | Promise<A>) => vi.waitFor(check, { timeout: 20_000, interval: 10 });

/** Opens the member `a` with each release in turn. All but the last one must ask for the next. */
export async function upgradeThrough(cluster: ReturnType<typeof oldCluster>, releases: readonly object[]) {
  for (const [i, release] of releases.slice(0, -1).entries()) {
    const node = await cluster.open('a', withoutPrevious(release));
    const advice = expect.stringContaining(`Start all members once with \`release: ${i + 2}\``);
    const refusal = expect.objectContaining({ reason: 'ReleaseDiffers', message: advice });
    await until(() => expect(cluster.errors).toContainEqual(refusal));
    await node.close();
    cluster.errors.length = 0;
  }
  return await ready(await cluster.open('a', withoutPrevious(releases.at(-1)!)), cluster.errors);
}

/** Waits until the node takes commands, and fails early if an error is reported. */
export async function ready(node: TestNode, errors: readonly Error[]): Promise<TestNode> {
  const progress = { isReady: false };
  node.waitForRelease().then(
    () => (progress.isReady = true),
    () => undefined,
  );
  const failure = () => errors.find((error) => !Reflect.get(error, 'isWarning'));
  await until(() => expect(progress.isReady || failure() !== undefined, JSON.stringify(node.status())).toBe(true));
  if (!progress.isReady) throw failure()!;
  return node;
}

interface Batches {
  readonly head: number;
  batch(offset: number): Promise<{ readonly meta: Readonly<Record<string, unknown>> }>;
}

/** The offset of the last batch that an old entry has made. */
export async function lastOldOffset({ store }: { readonly store: Batches }): Promise<number> {
  let offset = store.head;
  while ((await store.batch(offset)).meta['command'] !== 'memoir.upgrade') offset--;
  return offset - 1;
}

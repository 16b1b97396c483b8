// What a node without the option `log` has in place of a folder. It is empty at each start.

import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { entriesFrom } from '../../snapshots/encoding/entries-from.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import { readSnapshotHeader } from '../../log/format/snapshot-decoder.js';
import {
  NODE_FOLDER,
  type ErasureFiles,
  type NodeFolder,
  type NodeLog,
  type NodePlan,
  type StagedHistory,
} from '../../log/stored/node-log.js';
import { platform } from '../../platform/platform.js';
import { MemoryLog, type MemoryHistory } from './memory-log.js';

const NOTHING = (): Promise<undefined> => Promise.resolve(undefined);

/** It uses the codec of a folder, since the leader may have one. */
export async function memoryPlan(): Promise<NodePlan> {
  const codec = (await import('./folder-codec.js')).folderCodec ?? json;
  const folder = new MemoryFolder(codec);
  return { codec, open: () => folder.open(), [NODE_FOLDER]: folder };
}

class MemoryFolder implements NodeFolder {
  readonly isOfNode = (): Promise<boolean> => Promise.resolve(true);
  readonly recordDeletions = NOTHING;
  readonly agreement = { read: NOTHING, remove: NOTHING };
  readonly #codec: ByteCodec;
  #history = emptyHistory(platform.lineage(), 1);
  #prepared: { readonly id: string; readonly history: MemoryHistory } | undefined;

  constructor(codec: ByteCodec) {
    this.#codec = codec;
  }

  open(lineage?: string): Promise<NodeLog> {
    if (lineage !== undefined) this.#history = emptyHistory(lineage, 1);
    return Promise.resolve(new MemoryLog(this.#history));
  }

  readPositions(): Promise<readonly ConsumerPosition[]> {
    return Promise.resolve([]);
  }

  readSnapshot(offset: number, at: number, length: number): Promise<Uint8Array> {
    return readRange(this.#history, offset, at, length);
  }

  stageHistory(lineage: string, floor: number | undefined): Promise<StagedHistory> {
    const { entries, snapshots } = this.#history;
    const continued = { ...this.#history, lineage, entries: [...entries], snapshots: new Map(snapshots) };
    const history = floor === undefined ? continued : emptyHistory(lineage, floor);
    return this.#stage(history, () => (this.#history = history));
  }

  readonly erasure: ErasureFiles = {
    openCopy: async (lineage, onRead, source = new MemoryLog(this.#history)) => {
      const history = emptyHistory(lineage, source.floor);
      const log = new MemoryLog(history);
      for (const offset of await source.shelf.list())
        if (offset <= source.head) history.snapshots.set(offset, await source.shelf.open(offset));
      for await (const { body, schema } of entriesFrom(source, source.floor)) {
        onRead();
        await log.append([body], schema);
      }
      return { log, readSnapshot: (...range) => readRange(history, ...range) };
    },
    prepare: (lineage, floor, id) => {
      const history = emptyHistory(lineage, floor ?? 1);
      return this.#stage(history, () => (this.#prepared = { id, history }));
    },
    findPrepared: (id) => {
      const found = this.#prepared?.id === id ? this.#prepared.history : undefined;
      return Promise.resolve(found && { commit: () => Promise.resolve(void (this.#history = found)) });
    },
    exist: () => Promise.resolve(this.#prepared !== undefined),
    removeAll: () => Promise.resolve((this.#prepared = undefined)),
    removeCopy: NOTHING,
    markStarted: NOTHING,
    markFinished: NOTHING,
  };

  #stage(history: MemoryHistory, onCommit: () => unknown): Promise<StagedHistory> {
    const log = new MemoryLog(history);
    const keep = (bytes: Uint8Array) =>
      history.snapshots.set(readSnapshotHeader(bytes, [json, this.#codec]).offset, bytes);
    return Promise.resolve({
      append: (bodies, schema) => log.append(bodies, schema),
      saveSnapshot: (bytes) => Promise.try(() => void keep(bytes)),
      commit: () => Promise.resolve(void onCommit()),
      discard: NOTHING,
    });
  }
}

function emptyHistory(lineage: string, floor: number): MemoryHistory {
  return { lineage, floor, entries: [], snapshots: new Map() };
}

function readRange({ snapshots }: MemoryHistory, offset: number, at: number, length: number): Promise<Uint8Array> {
  return Promise.resolve(snapshots.get(offset)?.subarray(at, at + length) ?? new Uint8Array());
}

// Where the log of a life is: in a folder, or in blocks that several processes share.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { avro } from '../../../../src/entries/avro.js';
import { json } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { OwnedFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import type { Mirror } from './options.js';

export interface Setup {
  readonly log: 'folder' | 'one writer' | 'many writers';
  readonly usesJson: boolean;
  readonly streamsAsState: boolean;
  /** Whether only three batches stay in memory. The log retains all. */
  readonly keepsLittle: boolean;
  readonly mirror: Mirror;
}

export interface Site {
  log(): unknown;
  /** All that is stored, to search it for texts. */
  contents(): string;
  remove(): void;
}

function folder(options: object): Site {
  const owned = new OwnedFolder();
  const dir = owned.path;
  const read = (name: string) => {
    try {
      return readFileSync(join(dir, name), 'latin1');
    } catch (error) {
      // The store removes files in the background.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
      throw error;
    }
  };
  return {
    log: () => fileLog({ dir, fsync: 'never', host: { disk: fastDisk }, ...options }),
    contents: () => readdirSync(dir).map(read).join('\n'),
    remove: () => owned.remove(),
  };
}

function blocks(writers: 'one' | 'many', options: object): Site {
  const medium = new BlockMedium();
  // A follower looks for a free log every 20 ms. Heartbeats share its event loop, so a busy machine delays both.
  const all = { name: 'releases', writers, takeoverMs: 120, ...options };
  return {
    log: () => sharedLog(() => Promise.resolve(medium.openErasable()), all),
    contents: () => Buffer.concat([...medium.blocks.values(), ...medium.values.values()]).toString('latin1'),
    remove() {},
  };
}

export function siteOf({ log, usesJson }: Setup): Site {
  const options = { codec: usesJson ? json : avro };
  if (log === 'folder') return folder(options);
  return blocks(log === 'one writer' ? 'one' : 'many', options);
}

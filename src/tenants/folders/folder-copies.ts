import { join } from 'node:path';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { checkOutside } from '../../storage/file/backup/folders.js';
import type { FileLogPlan } from '../../storage/file/file-log.js';
import type { LogReport } from '../../storage/file/repair/verify.js';
import { platform } from '../../platform/platform.js';
import { existsError } from '../fleet/copy-checks.js';
import type { ImportedStore, ImportStoreOptions, StoreCopies } from '../fleet/fleet-types.js';
import { toFileName } from './folder-names.js';
import { removeFolder } from './remove-folder.js';

export interface FolderCopiesParts {
  readonly root: string;
  readonly logIn: (dir: string) => FileLogPlan;
  readonly has: (name: string) => Promise<boolean>;
  /** Moves a folder into place as a store, due to wake up. Returns false if the store exists, without `replace`. */
  readonly adopt: (name: string, dir: string, replace: boolean) => Promise<boolean>;
}

/** Copies stores out of a root folder, and into it. */
export class FolderCopies implements StoreCopies {
  readonly codec: ByteCodec;
  readonly #parts: FolderCopiesParts;
  /** The folder that holds imports until they are complete. */
  readonly #importsDir: string;
  /** The name of the store, for each export that is under way. */
  readonly #exports: string[] = [];

  constructor(parts: FolderCopiesParts) {
    this.codec = parts.logIn(parts.root).codec;
    this.#parts = parts;
    this.#importsDir = join(parts.root, 'imports');
  }

  /** Removes imports that a crash has interrupted. The caller must hold the root's lock. */
  removeUnfinished(): Promise<void> {
    return removeFolder(this.#importsDir);
  }

  /** Whether a store is being exported. Its files must then stay, or the copy could lack some. */
  isExporting(name: string): boolean {
    return this.#exports.includes(name);
  }

  async export(name: string, dir: string): Promise<LogReport | undefined> {
    const { root, logIn, has } = this.#parts;
    checkOutside(dir, root);
    this.#exports.push(name);
    try {
      return (await has(name)) ? await logIn(join(root, 'stores', toFileName(name))).backup(dir) : undefined;
    } finally {
      this.#exports.splice(this.#exports.indexOf(name), 1);
    }
  }

  async import(name: string, dir: string, { replace = false, ...moment }: ImportStoreOptions): Promise<ImportedStore> {
    const { logIn, has, adopt } = this.#parts;
    if (!replace && (await has(name))) throw existsError(name);
    const copy = join(this.#importsDir, platform.lineage());
    const onWarning: ImportStoreOptions['onWarning'] = (warning) => {
      // Suppress `ReleasesMissed`: the caller has already compared the missed releases with the catalog's.
      if (warning.reason !== 'ReleasesMissed') (moment.onWarning ?? platform.onError)(warning);
    };
    try {
      const { head, lastBatchAt, staleProjections = [] } = await logIn(copy).restore(dir, { ...moment, onWarning });
      if (!(await adopt(name, copy, replace))) throw existsError(name);
      return { head, ...(lastBatchAt && { lastBatchAt }), staleProjections };
    } finally {
      await removeFolder(copy);
    }
  }
}

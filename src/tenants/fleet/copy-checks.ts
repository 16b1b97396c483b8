import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { contentsFolder } from '../../storage/file/backup/contents-id.js';
import { checkRestoreOptions } from '../../storage/file/backup/folder-backups.js';
import { toMemoirError } from '../../storage/file/files/file-errors.js';
import { nodeHost } from '../../storage/file/host/node-host.js';
import { summarizeLog } from '../../storage/file/log-summary.js';
import { checkFlag, MemoirError, show } from '../../platform/errors.js';
import type { ImportStoreOptions } from './fleet-types.js';

/** @throws `OptionInvalid` */
export function checkFolderPath(dir: unknown): void {
  if (typeof dir !== 'string' || dir === '')
    throw new MemoirError('OptionInvalid', `dir must be the path of a folder, got ${show(dir)}`, { path: 'dir' });
}

/** Refuses a folder that would become an empty store, or one that the stores could not read with their codec. */
export async function checkImport(dir: string, options: ImportStoreOptions, codec: ByteCodec): Promise<void> {
  checkFolderPath(dir);
  checkRestoreOptions('import', options, ['replace']);
  checkFlag('replace', options.replace);
  const host = nodeHost();
  const { files, lineage } = await contentsFolder(host.disk, dir)
    .then((contents) => summarizeLog(host, contents))
    .catch((error: unknown) => {
      throw toMemoirError(error, `cannot read ${dir}`);
    });
  if (files.length === 0 && lineage === '')
    throw new MemoirError('OptionInvalid', `${dir} is neither a backup nor a data folder`, { path: 'dir' });
  const other = files.find((file) => ![undefined, '', json.name, codec.name].includes(file.codec));
  if (other === undefined) return;
  const advice = 'pass that `codec` to postgresLogs or fileLogs, which then still read their JSON';
  throw new MemoirError('FormatUnknown', `${dir} has rows in the codec ${show(other.codec)}: ${advice}`, { file: dir });
}

export function existsError(name: string): MemoirError {
  return new MemoirError('LogNotEmpty', `the store ${show(name)} exists: give another name, or the option \`replace\``);
}

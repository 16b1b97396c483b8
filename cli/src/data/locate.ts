import { EXIT, Failure } from '../failure.js';
import { isPostgresUrl, resemblesAddress } from '../postgres/connection-url.js';
import { PostgresLog, type PostgresLogOptions } from '../postgres/postgres-log.js';
import { Folder } from './folder.js';

/** The options of all commands that say where the data are. */
export type DataOptions = PostgresLogOptions;

/** The log that the argument `data` stands for. It need not exist. */
export async function locate(data: string, options: DataOptions): Promise<Folder | PostgresLog> {
  if (isPostgresUrl(data)) return PostgresLog.find(data, options);
  const folder = folderAt(data);
  const misplaced = (['log', 'schema', 'control'] as const).find((name) => options[name] !== undefined);
  if (misplaced === undefined) return folder;
  throw new Failure(EXIT.usage, `--${misplaced} needs a URL that begins with postgres:// in the place of the folder`);
}

/** Refuses a mistyped URL, which would otherwise become the name of a folder. */
export function folderAt(path: string): Folder {
  if (!resemblesAddress(path)) return new Folder(path);
  throw new Failure(
    EXIT.usage,
    'give a folder, or a URL such as postgres://user@host/database: other addresses are not supported. ' +
      'If this is the name of a folder, put ./ in front',
  );
}

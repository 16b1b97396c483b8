// A restore gives the data another lineage. `current` may then be the release whose deploy the restore has reverted,
// and starting it would migrate the data again.
import { existsSync, realpathSync } from 'node:fs';

import { isSameLog } from 'memoir/internal';
import { fileLog } from 'memoir/log/file';

import type { DeployFolder } from './deploy-folder.js';

/** Empty if the folder has no log. */
export async function lineageOf(dir: string): Promise<string> {
  return (await fileLog({ dir }).inspect()).lineage;
}

/** Why `current` must not start by itself, if there is a reason. @param own the release that runs the supervisor */
export async function doubtAboutCurrent(
  folder: DeployFolder,
  dataDir: string,
  own: string,
): Promise<string | undefined> {
  const current = folder.current()!;
  const served = folder.lineage();
  const found = await lineageOf(dataDir);
  if (found === '') return undefined; // a server with a backup fills an empty disk unattended
  if (served !== undefined)
    return isSameLog(served, found)
      ? undefined
      : askForDeploy(`the data were restored or replaced after ${current} served them`);
  // No release has served yet, or a supervisor of 0.9 has written the folder.
  const isOwn = existsSync(current) && realpathSync(current) === own;
  return isOwn
    ? undefined
    : askForDeploy(`the supervisor runs in ${own}, and has no record that ${current} has served these data`);
}

function askForDeploy(doubt: string): string {
  return `${doubt}. Deploy the release that belongs to these data.`;
}

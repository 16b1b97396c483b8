import { once } from 'node:events';
import { existsSync, realpathSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { outliveOutput } from '../supervisor/closed-output.js';
import { DeployFolder } from '../supervisor/deploy-folder.js';
import { listenForDeploys } from '../supervisor/deploy-socket.js';
import { noteIfEmpty, whyNotToServe } from '../supervisor/empty-folder.js';
import { createProxy } from '../supervisor/proxy.js';
import { doubtAboutCurrent } from '../supervisor/replaced-data.js';
import { Supervisor } from '../supervisor/supervisor.js';

/** How long stalled clients may delay the exit. */
const LAST_ANSWERS_MS_MAX = 5000;

interface Options {
  readonly folder: string;
  readonly restartHung?: boolean;
}

export async function runSupervise(_: Terminal, project: string, options: Options): Promise<void> {
  const { DATA_DIR, HOST = '0.0.0.0', PORT = 3000 } = process.env;
  const folder = new DeployFolder();
  const main = join(options.folder, 'main.ts');
  if (!DATA_DIR || !existsSync(DATA_DIR))
    throw new Failure(EXIT.usage, 'Set DATA_DIR to an existing folder. If the data are lost, restore a backup first.');
  if (!existsSync(join(project, main)))
    throw new Failure(EXIT.usage, `${join(project, main)} does not exist: run this in a release, or pass --folder`);
  outliveOutput();
  process.umask(0o077); // only this user can deploy, and read the files in DEPLOY_DIR
  const own = realpathSync(project);
  const dataDir = realpathSync(DATA_DIR);
  noteIfEmpty(folder, dataDir);
  const doubt =
    (await whyNotToServe(folder, dataDir)) ?? (folder.current() && (await doubtAboutCurrent(folder, dataDir, own)));
  const supervisor = new Supervisor(folder, { main, dataDir, restartsHung: options.restartHung === true }, doubt);
  const stopRequested = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));

  const deploys = await listenForDeploys(folder.socket, supervisor);
  const proxy = createProxy(supervisor);
  try {
    await once(proxy.listen(Number(PORT), HOST), 'listening');
    console.log(`The supervisor listens on http://${HOST}:${(proxy.address() as AddressInfo).port}`);
    if (folder.current() === undefined) folder.settle(own);
    supervisor.keepServing();
    await stopRequested;
  } finally {
    const closed = [deploys, proxy].map((server) => new Promise((resolve) => server.close(resolve)));
    await supervisor.stop();
    proxy.closeIdleConnections();
    await Promise.race([Promise.all(closed), sleep(LAST_ANSWERS_MS_MAX)]);
  }
}

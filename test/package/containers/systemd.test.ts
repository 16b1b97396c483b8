// Follows the manual on a machine with real systemd, with the starter's units unchanged. Each test continues the last.
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { aroundAll, beforeAll, beforeEach, expect, inject, it } from 'vitest';

import { secretsOf } from '../cluster/starter/manifests.js';
import { shell } from '../cluster/starter/project.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { root as repository } from '../../support/repository/repository.js';
import { copyDebian, copyPackages, WITH_ADDRESSES } from './debian.js';
import { Machine } from './machine.js';
import { PATIENTLY, quoted, Sandbox } from './sandbox.js';
import { Writer } from './writer.js';

const REPOSITORY = '/srv/tasks.git';
const FSTAB = '/volume /srv/tasks/data none bind,nofail';

const root = join(suiteFolder(), 'machine');
const project = join(root, 'root/app');
let sandbox: Sandbox;
let machine: Machine;
let writer: Writer;

const asAdmin = (script: string) => machine.run(`cd /root/app; REPOSITORY=${REPOSITORY}\n${script}`);
const asTasks = (script: string) =>
  machine.run(`sudo -iu tasks env REPOSITORY=${REPOSITORY} bash -e <<< ${quoted(`{\n${script}\n} </dev/null`)}`);
const property = (name: string, unit = 'tasks') => machine.run(`systemctl show ${unit} --value --property ${name}`);
const journal = (unit = 'tasks') => machine.run(`journalctl --boot --unit ${unit} --output cat`);
const current = () => machine.run('readlink /srv/tasks/current');

aroundAll(async (runSuite) => {
  sandbox = await Sandbox.create();
  machine = new Machine(sandbox, root);
  try {
    await runSuite();
  } finally {
    await sandbox.remove();
    machine.removeCgroups();
  }
});

beforeAll(async () => {
  mkdirSync(project, { recursive: true });
  const install = `npm install ${inject('tarball')} io-ts fp-ts rxjs zod && npx --no-install memoir init`;
  await sandbox.run(copyDebian(root));
  await shell(`echo {} > package.json && ${install} && npm install --omit=dev`, project, WITH_ADDRESSES);
  await copyPackages(project, join(root, 'var/cache/npm'));
  await machine.boot();
  await machine.run(`
    chmod -R a+rwX /var/cache/npm
    git config --system user.name Ada; git config --system user.email ada@example.com
    git config --system safe.directory ${REPOSITORY}; git init --bare ${REPOSITORY}
    mkdir -p /volume/lost+found /srv/tasks/data; echo '${FSTAB}' > /etc/fstab
    systemctl daemon-reload; mount /srv/tasks/data`);
});

beforeEach(({ onTestFailed }) => onTestFailed(async () => console.error(await journal('tasks*'))));

it('goes live, and starts the supervisor on the same data', async () => {
  await asAdmin(`${commands('go-live', '--env-file')}
    until (: </dev/tcp/127.0.0.1/3000) 2>/dev/null; do kill -0 $!; sleep 1; done
    kill $!; wait $!`);
  await asAdmin(commands('supervisor', 'git init'));
  await asAdmin(commands('supervisor', 'useradd'));
  await asTasks(commands('supervisor', 'ln -s'));
  await asAdmin(commands('supervisor', 'systemctl enable'));
  await asAdmin(
    `install -d -o tasks /backup\n${commands('supervisor', 'systemctl enable').replaceAll('tasks', 'tasks-backup')}`,
  );

  writer = new Writer(sandbox, ['127.0.0.1'], secretsOf(project)['API_TOKENS']!.replace('ada:', ''));
  await writer.during(async () => expect(await machine.run(`ps -o user= ${await property('MainPID')}`)).toBe('tasks'));
});

it('deploys and rolls back without a failed request', async () => {
  await asAdmin(`
    sed -i 's/done: z.boolean()/&, tag: z.string().optional()/' server/schema.ts
    git commit --all -m 'Add a tag'; git push $REPOSITORY HEAD`);
  await writer.during(async () => {
    await asTasks(commands('supervisor', 'releases/2'));
    expect(await current()).toBe('/srv/tasks/releases/2');
    await writer.moreWrites();
    await asTasks('cd /srv/tasks/releases/1; DEPLOY_DIR=/srv/tasks npm run deploy');
    expect(await current()).toBe('/srv/tasks/releases/1');
  });
  expect(writer.failures).toEqual([]);
});

it('loses no write if the server is killed, and logs the signal', async () => {
  const supervisor = await property('MainPID');
  await writer.during(() => machine.run(`kill -KILL $(pgrep --parent ${supervisor})`));
  expect(await property('MainPID')).toBe(supervisor);
  expect(await journal()).toContain('was ended by SIGKILL');
});

it('loses no write if the supervisor is killed', async () => {
  await writer.during(() => machine.run('systemctl kill --kill-whom=main --signal=KILL tasks'));
  expect(await property('NRestarts')).toBe('1');
});

it('loses no write in a reboot', async () => {
  await writer.during(() => machine.reboot());
  expect(await property('ActiveState', 'tasks-backup')).toBe('active');
});

it('keeps restarting while the port is taken', async () => {
  await writer.during(async () => {
    const listen =
      "net.createServer((socket) => socket.destroy()).listen(3000, '127.0.0.1', () => console.log('taken'))";
    await machine.run(`systemctl stop tasks; systemd-run --unit occupant node -e "${listen}"`);
    await expect.poll(() => journal('occupant'), PATIENTLY).toMatch(/^taken/m);
    await machine.run('systemctl start tasks');
    await expect.poll(async () => Number(await property('NRestarts')), PATIENTLY).toBeGreaterThan(5);
    await machine.run('systemctl stop occupant');
  });
  // On a slow machine, the starts are too far apart to reach the default limit.
  expect(await property('StartLimitIntervalUSec')).toBe('0');
});

it('starts neither unit while the volume cannot be mounted', async () => {
  await writer.during(async () => {
    // systemd would create a missing source.
    await machine.run('mv /volume /detached; ln -s /nowhere/volume /volume');
    await machine.reboot();
    expect(await property('ActiveState', 'srv-tasks-data.mount')).toBe('failed');
    for (const unit of ['tasks', 'tasks-backup']) expect(await property('ActiveState', unit)).toBe('inactive');
    expect(await machine.run('ls -A /srv/tasks/data')).toBe('');
    await machine.run('rm /volume; mv /detached /volume; systemctl start tasks tasks-backup');
  });
});

it('serves no empty store if the volume is not in fstab, and serves again once it is mounted', async () => {
  await machine.run(
    'systemctl stop tasks tasks-backup; umount /srv/tasks/data; chown tasks: /srv/tasks/data; : > /etc/fstab',
  );
  await machine.reboot();
  await expect.poll(() => journal(), PATIENTLY).toContain('NO RELEASE IS SERVING');
  expect(await writer.add()).toBe(503);

  await machine.run(`echo '${FSTAB}' > /etc/fstab; systemctl daemon-reload; systemctl restart tasks tasks-backup`);
  await writer.during(async () => {});
});

it('restores the moment before a bad deploy into the mount point', async () => {
  const good = [...writer.acknowledged];
  const offset = await lastOffset('/srv/tasks/data');
  await writer.during(() => asTasks('cd /srv/tasks/releases/2; DEPLOY_DIR=/srv/tasks npm run deploy'));

  // The manual has the commands run one by one, so the supervisor is up before the deploy.
  const [stop, ...lines] = commands('supervisor', '--at 5310').replace('5310', String(offset)).split('\n');
  const [start, deploy] = lines.splice(-2);
  await asAdmin(stop!);
  await asTasks(lines.join('\n'));
  await asAdmin(start!);
  await expect.poll(() => journal(), PATIENTLY).toContain('the data were restored or replaced');
  await asTasks(`${lines[0]}\n${deploy}`);

  writer.acknowledged = good;
  await writer.during(() => machine.run('mountpoint /srv/tasks/data'));
});

it("restores the backup unit's copy into the mount point", async () => {
  // The old backup refuses the log that the last test has restored.
  await machine.run('systemctl stop tasks tasks-backup; mv /backup/data /backup/old; systemctl start tasks-backup');
  const offset = await lastOffset('/srv/tasks/data');
  await expect.poll(() => lastOffset('/backup/data'), PATIENTLY).toBe(offset);
  await machine.run('systemctl stop tasks-backup');

  await asTasks(`cd /srv/tasks/current\n${commands('backups', 'OLD=').replaceAll('./data', '/srv/tasks/data')}`);
  const since = (await journal()).length;
  await machine.run('systemctl start tasks');
  await expect.poll(async () => (await journal()).slice(since), PATIENTLY).toContain('NO RELEASE IS SERVING');
  await asTasks('cd /srv/tasks/releases/1; DEPLOY_DIR=/srv/tasks npm run deploy');
  await writer.during(() => machine.run('mountpoint /srv/tasks/data'));
  expect(await machine.run('find /srv/tasks/data/* ! -name lost+found -perm /077')).toBe('');
});

/** The only block of shell commands with this text, in a page of docs/operate. */
function commands(page: string, text: string): string {
  const blocks = readFileSync(join(repository, `docs/operate/${page}.md`), 'utf8').match(/(?<=```sh\n).*?(?=```)/gs)!;
  const found = blocks.filter((block) => block.includes(text));
  expect(found).toHaveLength(1);
  return found[0]!.trim();
}

async function lastOffset(dir: string): Promise<number> {
  const info = await asTasks(`cd /srv/tasks/current; node_modules/.bin/memoir info ${dir} --json`);
  return (JSON.parse(info) as { head: number }).head;
}

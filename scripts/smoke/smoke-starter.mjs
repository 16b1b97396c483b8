// The part of the smoke test that runs `memoir init` in a new project, and then each script of the starter.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const INSTALL = ['install', '--silent', '--prefer-offline', '--no-audit', '--no-fund'];
const TASKS = { query: { from: 'tasks', select: ['title'] } };

export async function checkStarter({ elsewhere, tarball, check, checkAsync, run, install }) {
  const project = join(elsewhere, 'starter');
  const data = join(project, 'server/data');
  const script = (name, env) => run('npm', ['run', '--silent', name], project, env);
  const token = randomUUID();
  const DATA_DIR = join(elsewhere, 'volume');
  const deployed = { APP_ENV: 'production', DATA_DIR, MEMOIR_SECRET: randomUUID(), API_TOKENS: `ada:${token}` };

  check('the starter installs, and passes its tests and its type check', () => {
    for (const dir of [project, DATA_DIR]) mkdirSync(dir);
    writeFileSync(join(project, 'package.json'), '{"type":"commonjs"}'); // the default of `npm init`
    install([...INSTALL, tarball], project);
    run(join(project, 'node_modules/.bin/memoir'), ['init'], project);
    assert(existsSync(join(project, 'server/.gitignore')));
    install(INSTALL, project);
    script('test');
    script('typecheck');
  });
  await checkAsync('the starter serves its seed in development', async () => {
    script('seed');
    await withServer(project, 'dev', {}, async (post) => {
      assert.deepEqual((await (await post('query', 'ada', TASKS)).json()).result, [{ title: 'Try memoir' }]);
      for (const name of ['seed', 'reset']) assert.throws(() => script(name), /^Process \d+ is using/m);
    });
  });
  await checkAsync('the starter refuses the development login and folder in production', async () => {
    await withServer(project, 'start', deployed, async (post) => {
      assert.equal((await post('query', 'ada', TASKS)).status, 401);
      assert.equal((await post('commands', token, { id: '1', name: 'add', input: { title: 'Ship' } })).status, 200);
    });
    await assert.rejects(
      withServer(project, 'start', { ...deployed, DATA_DIR: data }, () => {}),
      /must be outside/,
    );
  });
  check('the starter resets only development data, and plans a release', () => {
    script('reset', { DATA_DIR });
    assert(!existsSync(data));
    assert.throws(() => script('plan'), /no data to check/);
    assert.match(script('plan', deployed), /changes no stored data/);
    const schema = join(project, 'server/schema.ts');
    writeFileSync(schema, readFileSync(schema, 'utf8').replace('title: z.string()', 'title: z.number()'));
    assert.throws(() => script('plan', deployed), { status: 3 });
  });
}

/** Runs a script that starts the server, calls `use` once it listens, and then stops it as Ctrl+C would. */
async function withServer(cwd, script, variables, use) {
  const env = { ...process.env, ...variables, HOST: '127.0.0.1', PORT: '0' };
  const npm = spawn('npm', ['run', '--silent', script], { cwd, env, detached: true });
  const closed = once(npm, 'close');
  let output = '';
  npm.stderr.on('data', (text) => (output += text));
  try {
    const url = await new Promise((resolve, reject) => {
      const fail = () => reject(new Error(`the server did not start:\n${output}`));
      npm.on('close', fail);
      setTimeout(fail, 240_000).unref(); // watch mode keeps running after a crash
      npm.stdout.on('data', (text) => {
        output += text;
        const match = /Listening on (\S+) /.exec(output);
        if (match) resolve(match[1]);
      });
    });
    assert.equal((await fetch(`${url}/health`)).status, 200);
    await use((path, token, body) => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
      return fetch(`${url}/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    });
  } finally {
    if (npm.exitCode === null && npm.signalCode === null) process.kill(-Number(npm.pid), 'SIGINT');
    await closed;
  }
}

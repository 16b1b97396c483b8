import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { TestProcess, TestProcesses } from '../../../../support/processes/test-processes.js';

let processes: TestProcesses;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/file-log-writer.ts');
});
afterAll(() => processes.remove());

describe('the writer lock', () => {
  it('rejects a second writer, and names the first', async () => {
    const first = processes.start('held', 'hold');
    expect(await first.opened()).toBe('open 0');
    const plan = fileLog({ dir: join(processes.dir, 'held') });
    await expect(plan.open()).rejects.toMatchObject({
      code: 'LogLocked',
      holder: expect.stringMatching(/^process \d+$/) as string,
    });
    await first.kill();
    await (await plan.open()).close();
  });

  it('of a killed process is taken over by exactly one of several processes', async () => {
    for (let round = 0; round < 6; round++) {
      const owner = processes.start('contended', 'hold');
      expect(await owner.opened()).toBe('open 0');
      await owner.kill();
      const contenders = Array.from({ length: 6 }, () => processes.start('contended', 'hold'));
      const results = await Promise.all(contenders.map((contender) => contender.opened()));
      expect(results.toSorted()).toEqual(['open 0', ...Array.from({ length: 5 }, () => 'refused LogLocked')]);
      await Promise.all(contenders.map((contender) => contender.kill()));
    }
    const locks = readdirSync(join(processes.dir, 'contended')).filter((name) => name.startsWith('lock'));
    expect(locks).toHaveLength(1);
  });

  it('of a dead process is taken over even if another process has its pid', async () => {
    const dir = join(processes.dir, 'reused');
    const { pid } = process;
    const first = await fileLog({ dir, host: { me: { pid, host: hostname(), start: 'another time' } } }).open();
    await (await fileLog({ dir }).open()).close();
    await first.close();
  });

  it('is not free while a thread of its owner runs, even if the main thread has ended', async () => {
    // Node cannot end only its main thread. A kill does that for a moment, while other threads finish their writes.
    const program =
      'import ctypes, threading, time; threading.Thread(target=time.sleep, args=(600,)).start(); ' +
      'ctypes.CDLL(None).pthread_exit(None)';
    const owner = spawn('python3', ['-c', program]);
    onTestFinished(() => void owner.kill('SIGKILL'));
    const stat = (): string[] => readFileSync(`/proc/${owner.pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
    await expect.poll(() => stat()[0], { timeout: 60_000 }).toBe('Z');
    const dir = join(processes.dir, 'threads');
    const me = { pid: owner.pid!, host: hostname(), start: stat()[19]! };
    const first = await fileLog({ dir, host: { me } }).open();
    const plan = fileLog({ dir });
    expect(await plan.isLocked!()).toBe(true);
    await expect(plan.open()).rejects.toMatchObject({ code: 'LogLocked' });
    owner.kill('SIGKILL');
    await expect.poll(() => plan.isLocked!(), { timeout: 60_000 }).toBe(false);
    await (await plan.open()).close();
    await first.close();
  });

  it('of another machine is not taken over', async () => {
    const dir = join(processes.dir, 'elsewhere');
    const first = await fileLog({ dir, host: { me: { pid: 1, host: 'elsewhere' } } }).open();
    await expect(fileLog({ dir }).open()).rejects.toThrow(/in process 1 on "elsewhere": close it there/);
    await first.close();
  });
});

describe('the lock of a paused writer, without /proc,', () => {
  const preload = new URL('../../../../support/processes/without-proc.mjs', import.meta.url).href;
  function start(log: string, env = {}) {
    const started = new TestProcess(['--import', preload, processes.script, join(processes.dir, log), 'hold'], env);
    onTestFinished(() => started.kill());
    return started;
  }
  async function pausedOn(log: string) {
    const owner = start(log);
    expect(await owner.opened()).toBe('open 0');
    owner.signal('SIGSTOP');
    return owner;
  }

  it('is kept until it is killed, whatever time zone the next one has', async () => {
    const owner = await pausedOn('paused');
    expect(await start('paused', { TZ: 'JST-9' }).opened()).toBe('refused LogLocked');
    await owner.kill();
    expect(await start('paused').opened()).toBe('open 0');
  });

  it('is taken over if the process with its id has started at another time', async () => {
    await pausedOn('later');
    const dir = join(processes.dir, 'later');
    const lock = join(
      dir,
      readdirSync(dir).find((name) => name.startsWith('lock'))!,
    );
    writeFileSync(lock, readFileSync(lock, 'utf8').replace(/"psStart":"\w{3}/, '"psStart":"Old'));
    expect(await start('later').opened()).toBe('open 0');
  });
});

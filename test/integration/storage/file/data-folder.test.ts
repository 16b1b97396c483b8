/** What happens to the folder of a store in real life, with real processes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { fileLog } from 'memoir/log/file';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { collect } from '../../../support/async/async-iterables.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';

let processes: TestProcesses;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/file-log-writer.ts');
});
afterAll(() => processes.remove());

/** A machine in which the process ids of this one mean nothing. */
const elsewhere = { me: { pid: 1, host: 'elsewhere', boot: 'another', pidNamespace: 'another' } };

const openIn = (name: string, host = {}) => fileLog({ dir: join(processes.dir, name), host }).open();

describe('a writer', () => {
  it('that is stopped, taken over and continued loses nothing that it or the next one acknowledged', async () => {
    const writer = processes.start('stopped', 'write');
    await writer.until(() => writer.have > 20);
    writer.signal('SIGSTOP');
    await expect(fileLog({ dir: join(processes.dir, 'stopped') }).open()).rejects.toMatchObject({ code: 'LogLocked' });
    const next = await openIn('stopped', elsewhere);
    const { head } = next;
    expect(head).toBeGreaterThanOrEqual(writer.have);
    for (let i = 0; i < 10; i++) await next.append(bodiesAfter(next.head, 1), schemaOf('a'));
    writer.signal('SIGCONT');
    for (let i = 0; i < 10; i++) await next.append(bodiesAfter(next.head, 1), schemaOf('a'));
    await writer.until(() => writer.lines.at(-1)!.startsWith('failed'));
    expect(writer.have).toBeLessThanOrEqual(head);
    await next.close();
    const again = await openIn('stopped');
    expect(again.head).toBe(head + 20);
    const bodies = (await collect(again.read(head + 1))).map(({ body }) => body);
    expect(bodies).toEqual(bodiesAfter(head, 20));
    await again.close();
  });

  it('that was killed and has become a zombie does not keep its folder locked', async () => {
    const dir = join(processes.dir, 'zombie');
    // The shell becomes a program that does not wait for its children.
    const script = `"${process.execPath}" "${processes.script}" "${dir}" hold & exec sleep 60`;
    const parent = spawn('sh', ['-c', script], { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(parent.stdout, 'data');
    const { pid } = JSON.parse(readFileSync(join(dir, 'lock-1'), 'utf8')) as { pid: number };
    process.kill(pid, 'SIGKILL');
    const stateOf = () => readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]![0];
    while (stateOf() !== 'Z') await new Promise((resolve) => setTimeout(resolve, 5));
    await (await openIn('zombie')).close();
    expect(stateOf()).toBe('Z');
    parent.kill();
    await once(parent, 'close');
  });

  it('in a worker thread that was terminated does not keep its folder locked', async () => {
    const dir = join(processes.dir, 'worker');
    const worker = new Worker(processes.script, { argv: [dir, 'hold'], stdout: true });
    await once(worker.stdout, 'data');
    await expect(fileLog({ dir }).open()).rejects.toMatchObject({ code: 'LogLocked' });
    await worker.terminate();
    await (await openIn('worker')).close();
  });

  it('keeps to its folder when a symbolic link to it is switched', async () => {
    const [link, first, second] = ['link', 'first', 'second'].map((name) => join(processes.dir, name));
    for (const dir of [first!, second!]) mkdirSync(dir);
    symlinkSync(first!, link!);
    const log = await fileLog({ dir: link!, segmentBytes: 1 }).open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    symlinkSync(second!, `${link}-new`);
    renameSync(`${link}-new`, link!);
    await log.append(bodiesAfter(1, 1), schemaOf('a'));
    await log.close();
    expect(await fileLog({ dir: first! }).verify()).toMatchObject({ isWhole: true, head: 2 });
    expect(await fileLog({ dir: second! }).verify()).toMatchObject({ head: 0 });
    unlinkSync(link!);
  });

  it('acknowledges nothing after its folder was removed', async () => {
    const writer = processes.start('removed', 'write');
    await writer.until(() => writer.have > 20);
    rmSync(join(processes.dir, 'removed'), { recursive: true });
    await writer.until(() => writer.lines.at(-1)!.startsWith('failed'));
    expect(writer.lines.at(-1)).toMatch(/^failed (OutcomeUnknown|LogRefused)/);
  });
});

// Starts Debian's browsers with an empty profile, and without updates, telemetry or other requests of their own.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';

import { onTestFinished, vi } from 'vitest';

import { freePorts } from '../databases/database-cluster.js';
import { testFolder } from '../folders/temporary-folders.js';
import { httpSession, marionetteSession, type Session } from './webdriver.js';

/** Each starts a browser that runs until the end of the test. */
export const LAUNCHERS = { Chromium: chromium, Firefox: firefox, WebKit: webKit };

/** With Marionette, Firefox also applies its own `RecommendedPreferences` for automation. */
const FIREFOX_PREFERENCES = {
  'app.normandy.enabled': false,
  'app.update.disabledForTesting': true,
  'datareporting.healthreport.uploadEnabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.update.enabled': false,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'network.dns.disabled': true,
  'network.proxy.type': 0,
  'network.trr.mode': 5,
  'toolkit.telemetry.enabled': false,
};

const CHROMIUM_ARGUMENTS = [
  '--headless',
  '--disable-gpu',
  '--disable-quic',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-proxy-server',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  // Chromium refuses to start as root with its sandbox.
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
];

async function chromium(): Promise<Session> {
  const [port] = (await freePorts(1)) as [number];
  await start(testFolder(), port, 'chromedriver', [`--port=${port}`]);
  const binary = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
  return httpSession(port, { 'goog:chromeOptions': { binary, args: CHROMIUM_ARGUMENTS } });
}

async function firefox(): Promise<Session> {
  const [port] = (await freePorts(1)) as [number];
  const home = testFolder();
  const preferences = Object.entries({ ...FIREFOX_PREFERENCES, 'marionette.port': port });
  const lines = preferences.map(([name, value]) => `user_pref("${name}", ${value});\n`);
  writeFileSync(join(home, 'user.js'), lines.join(''));
  await start(home, port, process.env['FIREFOX'] ?? 'firefox-esr', ['--headless', '--marionette', '--profile', home]);
  return marionetteSession(port);
}

/** WebKitGTK has no headless mode, so it gets a virtual display. */
async function webKit(): Promise<Session> {
  const [port] = (await freePorts(1)) as [number];
  await start(testFolder(), port, 'xvfb-run', ['--auto-servernum', 'WebKitWebDriver', `--port=${port}`]);
  return httpSession(port, {});
}

/** Starts a program in a process group that ends with the test, and waits until it listens on a port. */
async function start(home: string, port: number, program: string, args: readonly string[]): Promise<void> {
  const env = { PATH: process.env['PATH'], HOME: home, TMPDIR: home };
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'ignore'], detached: true });
  await once(child, 'spawn');
  // The pipe closes when all processes that have inherited it have ended.
  const closed = once(child.stdout.resume(), 'close');
  onTestFinished(async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, 'SIGTERM');
    await closed;
  }, 60_000);
  await vi.waitFor(() => probe(port), { timeout: 60_000, interval: 100 });
}

async function probe(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
}

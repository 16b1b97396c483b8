// Reads from the starter's Compose file and StatefulSet how to run each node.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';

import { shell, type Variables } from './project.js';

export interface ContainerSpec {
  readonly env: Variables;
  /** Where the volume and the certificates are mounted. */
  readonly mounts: { readonly data: string; readonly tls: string };
  /** @param local translates the container's ports in a text */
  isReady(local: (text: string) => string): Promise<boolean>;
}

interface Service {
  readonly environment: Variables;
  readonly volumes: readonly [{ target: string }];
  readonly healthcheck: { test: readonly string[] };
}

interface PodContainer {
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly ports: readonly { name: string; containerPort: number }[];
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
  readonly readinessProbe: { httpGet: { path: string; port: string } };
}

interface Resource {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { name: string };
}

interface StatefulSet extends Resource {
  readonly spec: { replicas: number; serviceName: string; template: { spec: { containers: [PodContainer] } } };
}

export const secretsOf = (project: string) => parseEnv(readFileSync(join(project, 'server/.env'), 'utf8')) as Variables;

/** `config` validates the file, and needs no engine. */
export async function composeSpecs(project: string): Promise<ContainerSpec[]> {
  const env = { COMPOSE_FILE: 'server/compose.yaml', DOCKER_HOST: `unix://${project}/no-engine` };
  const config = await shell('docker-compose config --format json', project, env);
  const { services } = JSON.parse(config) as { services: Record<string, Service> };
  return Object.values(services).map(({ environment, volumes, healthcheck }) => {
    const check = healthcheck.test.slice(1).map((word) => JSON.stringify(word));
    return {
      env: environment,
      mounts: { data: volumes[0].target, tls: '/run/secrets' },
      isReady: (local) => shell(local(check.join(' ')), project).then(() => true),
    };
  });
}

let resourcesJson: string | undefined;

/** Parses the file only once, since no test edits it. */
export async function kubernetesResources(project: string) {
  resourcesJson ??= await shell('node_modules/.bin/yaml --json --strict < server/kubernetes.yaml', project);
  return JSON.parse(resourcesJson) as [StatefulSet, ...Resource[]];
}

export async function podSpecs(project: string): Promise<ContainerSpec[]> {
  const [{ metadata, spec }] = await kubernetesResources(project);
  const [{ env, ports, volumeMounts, readinessProbe }] = spec.template.spec.containers;
  const { path, port } = readinessProbe.httpGet;
  const probe = `http://127.0.0.1:${ports.find(({ name }) => name === port)!.containerPort}${path}`;
  const mountOf = (volume: string) => volumeMounts.find(({ name }) => name === volume)!.mountPath;
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
    const fields: Variables = { 'metadata.name': `${metadata.name}-${ordinal}` };
    const own = env.map(({ name, value, valueFrom }) => [name, value ?? fields[valueFrom!.fieldRef.fieldPath]]);
    return {
      env: { ...secretsOf(project), ...Object.fromEntries(own) },
      mounts: { data: mountOf('data'), tls: mountOf('tls') },
      isReady: async (local) => (await fetch(local(probe))).ok,
    };
  });
}

/** The AWS packages that @aws-sdk/client-s3 depends on, in the versions that memoir is tested with. */
const TESTED = {
  '@aws-sdk/checksums': '3.1003.2',
  '@aws-sdk/core': '3.982.4',
  '@aws-sdk/credential-provider-env': '3.972.93',
  '@aws-sdk/credential-provider-http': '3.973.4',
  '@aws-sdk/credential-provider-ini': '3.974.4',
  '@aws-sdk/credential-provider-login': '3.973.4',
  '@aws-sdk/credential-provider-node': '3.973.4',
  '@aws-sdk/credential-provider-process': '3.972.93',
  '@aws-sdk/credential-provider-sso': '3.974.4',
  '@aws-sdk/credential-provider-web-identity': '3.973.4',
  '@aws-sdk/middleware-sdk-s3': '3.972.101',
  '@aws-sdk/nested-clients': '3.998.12',
  '@aws-sdk/signature-v4-multi-region': '3.996.55',
  '@aws-sdk/token-providers': '3.1199.0',
  '@aws-sdk/types': '3.975.3',
  '@aws-sdk/xml-builder': '3.972.47',
  '@aws/lambda-invoke-store': '0.3.0',
  '@smithy/core': '3.44.0',
  '@smithy/credential-provider-imds': '4.6.0',
  '@smithy/fetch-http-handler': '5.8.1',
  '@smithy/node-http-handler': '4.14.2',
  '@smithy/signature-v4': '5.8.0',
  '@smithy/types': '4.22.0',
};

/**
 * The packages to pin alongside the AWS client. It has version ranges for them, and their releases from January 2027 on
 * require Node 22 (`emitWarningIfUnsupportedVersion` in @aws-sdk/core). Unlike `overrides`, direct dependencies do not
 * force these versions on a newer client.
 */
export function awsPinsFor(nodeVersion: string): Readonly<Record<string, string>> {
  return Number.parseInt(nodeVersion, 10) < 22 ? TESTED : {};
}
